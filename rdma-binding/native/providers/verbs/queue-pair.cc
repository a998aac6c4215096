#include "queue-pair.h"

#ifdef VERBATIM_HAS_VERBS
#include <fcntl.h>

#include <algorithm>

namespace rdma::verbs {

namespace {

/** The identifier of all receives. Other requests are numbered from 1. */
constexpr uint64_t receiveId = 0;

Failure creationFailure(const char* type) {
  const bool isLimit = errno == ENOMEM;
  return {Code::system, std::string("the NIC provides no ") + type + ": " + std::strerror(errno) +
                            (isLimit ? " (the limit on locked memory may be too low)" : "")};
}

/**
 * A write with immediate data also uses a slot. The slot is empty then, and the length is that of
 * the write.
 */
bool isFrame(const ibv_wc& completion) {
  return completion.opcode == IBV_WC_RECV && (completion.wc_flags & IBV_WC_WITH_IMM) == 0 &&
         completion.byte_len >= frameHeaderBytes && completion.byte_len <= sizeof(Frame);
}

}  // namespace

Result<bool> QueuePair::open(rdma_cm_id* id) {
  domain_ = verbs_.ibv_alloc_pd(id->verbs);
  if (domain_ == nullptr) return creationFailure("protection domain");
  channel_ = verbs_.ibv_create_comp_channel(id->verbs);
  if (channel_ == nullptr) return creationFailure("completion channel");
  if (::fcntl(channel_->fd, F_SETFL, O_NONBLOCK) != 0)
    return systemFailure("make a completion channel non-blocking");
  completions_ = verbs_.ibv_create_cq(id->verbs, slots + requests, nullptr, channel_, 0);
  if (completions_ == nullptr) return creationFailure("completion queue");
  memory_ = Pages((slots + requests) * sizeof(Frame));
  if (!memory_) return systemFailure("map memory");
  registration_ = Registration::forLocalUse(verbs_, domain_, memory_.span());
  if (!registration_) return creationFailure("registered memory");
  ibv_qp_init_attr attributes{};
  attributes.send_cq = attributes.recv_cq = completions_;
  attributes.cap = {requests, slots, 1, 1, 0};
  attributes.qp_type = IBV_QPT_RC;
  if (verbs_.rdma_create_qp(id, domain_, &attributes) != 0) return creationFailure("queue pair");
  id_ = id;
  for (uint64_t count = 0; count < slots; ++count) postReceive(count);
  requestNotification();
  if (endState_ != Next::nothing) return Failure{Code::system, whyEnded_};
  return true;
}

QueuePair::~QueuePair() {
  close();
  registration_ = {};
  if (completions_ != nullptr)
    checkRelease("a completion queue", verbs_.ibv_destroy_cq(completions_));
  if (channel_ != nullptr)
    checkRelease("a completion channel", verbs_.ibv_destroy_comp_channel(channel_));
  if (domain_ != nullptr) checkRelease("a protection domain", verbs_.ibv_dealloc_pd(domain_));
}

void QueuePair::close() {
  if (id_ != nullptr) verbs_.rdma_destroy_qp(std::exchange(id_, nullptr));
}

// ── receiving ──

void QueuePair::acknowledgeEvents() {
  ibv_cq* completions;
  void* context;
  if (verbs_.ibv_get_cq_event(channel_, &completions, &context) != 0) {
    if (errno != EAGAIN && errno != EINTR) fail(systemFailure("read a completion event").message);
    return;
  }
  verbs_.ibv_ack_cq_events(completions, 1);
  if (!isPolled_) requestNotification();
}

void QueuePair::requestNotification() {
  if (canAwaitUrgentFrames_ && !isReading() && !isFull()) {
    if (ibv_req_notify_cq(completions_, 1) == 0) return;
    // Azure's MANA refuses that. Silent frames and completed requests then cause events, too.
    canAwaitUrgentFrames_ = false;
  }
  if (ibv_req_notify_cq(completions_, 0) != 0) fail("the NIC refuses to report completions");
}

void QueuePair::setPolled(bool isPolled) {
  if (isPolled_ && !isPolled) requestNotification();
  isPolled_ = isPolled;
}

/** Handles completions up to the next frame. */
QueuePair::Next QueuePair::pollCompletions() {
  while (endState_ == Next::nothing) {
    ibv_wc completion;
    const int count = ibv_poll_cq(completions_, 1, &completion);
    if (count == 0) break;
    if (count < 0) {
      fail("the completion queue cannot be polled");
    } else if (completion.status != IBV_WC_SUCCESS) {
      endFor(completion);
    } else if (completion.wr_id != receiveId) {
      completed_ = completion.wr_id;
    } else {
      const uint64_t peerConsumed = slot(consumed_).consumed;
      if (!isFrame(completion) || peerConsumed < peerConsumed_ || peerConsumed > sent_) {
        end(Next::violation, "the peer has sent an invalid frame");
        break;
      }
      returnedSlots_ = peerConsumed - std::exchange(peerConsumed_, peerConsumed);
      frameBytes_ = completion.byte_len;
      return Next::frame;
    }
  }
  return endState_;
}

/**
 * A NIC ends a queue pair if the peer accesses memory without a grant, but also for faults of its
 * own. Both only flush the requests here, so the peer is not blamed: it could hang up just as well.
 * Only a frame that is longer than its slot is certainly the peer's fault.
 */
void QueuePair::endFor(ibv_wc completion) {
  // Completions of the two queues have no common order: a NIC may flush the receives before it
  // reports the request that failed.
  for (int count = 1; count > 0; count = ibv_poll_cq(completions_, 1, &completion)) {
    if (completion.status == IBV_WC_SUCCESS || completion.status == IBV_WC_WR_FLUSH_ERR) continue;
    const bool isTooLong = completion.wr_id == receiveId && completion.status == IBV_WC_LOC_LEN_ERR;
    return end(isTooLong ? Next::violation : Next::disconnected,
               std::string("a request has failed: ") + verbs_.ibv_wc_status_str(completion.status) +
                   ", vendor's error " + std::to_string(completion.vendor_err));
  }
  fail("the NIC has ended the queue pair, for a fault of its own or an access without a grant");
}

void QueuePair::end(Next state, std::string why) {
  if (endState_ != Next::nothing) return;
  endState_ = state;
  whyEnded_ = std::move(why);
}

void QueuePair::release() {
  frameBytes_ = 0;
  ++consumed_;
}

void QueuePair::repostReceives() {
  for (; reposted_ < consumed_; ++reposted_) postReceive(reposted_);
}

void QueuePair::postReceive(uint64_t count) {
  ibv_sge piece = pieceOf(slot(count), sizeof(Frame));
  ibv_recv_wr request{receiveId, nullptr, &piece, 1};
  ibv_recv_wr* rejected;
  if (ibv_post_recv(id_->qp, &request, &rejected) != 0) fail("the NIC takes no receive buffer");
}

// ── sending ──

bool QueuePair::hasRoom() {
  // The last slot is reserved for returning slots. Otherwise two peers could wait for each other
  // forever.
  if (sendCredit() < (owesCredit() ? 1 : 2)) return false;
  if (isFull()) {
    requestNotification();
    if (frameBytes_ == 0) pollCompletions();  // completions from before the request
  }
  return !isFull() && endState_ == Next::nothing;
}

void QueuePair::send(Frame::Kind kind, std::span<const std::byte> body, bool urgent) {
  // Also wake the peer if it may run out of slots, or if this side may: a sleeping peer returns no
  // slots.
  const bool isSolicited = urgent || owesCredit() || sendCredit() <= slots / 2;
  Frame& frame = outgoing(posted_);
  frame.kind = kind;
  frame.consumed = announced_ = reposted_;
  std::ranges::copy(body, frame.body);
  ibv_send_wr request{};
  request.opcode = IBV_WR_SEND;
  post(request, pieceOf(frame, frameHeaderBytes + body.size()),
       IBV_SEND_SIGNALED | (isSolicited ? IBV_SEND_SOLICITED : 0));
  ++sent_;
  hasSilentFrames_ = !isSolicited;
}

void QueuePair::write(const Registration& from, uint64_t offset, size_t bytes,
                      uint32_t key) {
  ibv_send_wr request{};
  request.opcode = IBV_WR_RDMA_WRITE;
  request.wr.rdma = {offset, key};
  post(request, from.piece(offset, bytes), 0);
}

void QueuePair::read(const Registration& into, uint64_t offset, size_t bytes,
                     uint32_t key) {
  ibv_send_wr request{};
  request.opcode = IBV_WR_RDMA_READ;
  request.wr.rdma = {offset, key};
  lastRead_ = posted_ + 1;
  requestNotification();
  post(request, into.piece(0, bytes), IBV_SEND_SIGNALED);
}

void QueuePair::post(ibv_send_wr request, ibv_sge piece, unsigned flags) {
  request.wr_id = ++posted_;
  request.sg_list = &piece;
  request.num_sge = 1;
  // A completion covers all earlier requests, so not each needs one.
  request.send_flags = flags | (posted_ % (requests / 2) == 0 ? IBV_SEND_SIGNALED : 0);
  ibv_send_wr* rejected;
  if (ibv_post_send(id_->qp, &request, &rejected) != 0) fail("the NIC takes no request");
}

}  // namespace rdma::verbs
#endif
