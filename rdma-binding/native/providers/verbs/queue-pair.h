// A queue pair and its receive buffers (slots). RDMA writes and reads access the peer's memory
// directly. Small frames arrive in slots. Both sides count them, and never send a frame without a
// free slot at the peer: a stopped process causes no error at its peers.
#pragma once

#include "frames.h"
#include "registered-memory.h"

#ifdef VERBATIM_HAS_VERBS

namespace rdma::verbs {

class QueuePair {
 public:
  explicit QueuePair(const Library& verbs) : verbs_(verbs) {}
  ~QueuePair();

  /** To be called once, before all else but `close`. `id` must be bound to a device. */
  Result<bool> open(rdma_cm_id* id);

  /**
   * Destroys the queue pair, and keeps the domain for the memory that is still registered. Only the
   * destructor may follow.
   */
  void close();
  /** Ends the connection for a failure of this side. Nothing more is sent, and `next` reports it. */
  void fail(std::string why) { end(Next::disconnected, std::move(why)); }
  const std::string& whyEnded() const { return whyEnded_; }

  /**
   * The peer can access only memory that is registered for it in this domain. The access flags of
   * the queue pair are left as the connection manager sets them: irdma and bnxt_re ignore attempts
   * to reduce them.
   */
  ibv_pd* domain() const { return domain_; }

  // ── receiving ──

  /** Readable when an urgent frame has arrived, or a full send queue has room again. */
  int descriptor() const { return channel_->fd; }
  /** To be called when the descriptor is readable, before `next`. */
  void acknowledgeEvents();
  /**
   * While this is on, no further event is requested for urgent frames, so they cause no interrupt.
   * Call `next` after turning it off: a frame that has arrived before causes no event.
   */
  void setPolled(bool isPolled);

  enum class Next : uint8_t { nothing, frame, violation, disconnected };
  /**
   * Returns the current frame again until it is released, then looks for another one. Without
   * `repostReceives`, no more frames arrive than there are slots.
   */
  Next next() { return frameBytes_ > 0 ? Next::frame : pollCompletions(); }
  uint64_t kind() const { return slot(consumed_).kind; }
  std::span<const std::byte> body() const {
    return {slot(consumed_).body, frameBytes_ - frameHeaderBytes};
  }
  /** True if the current frame is one that the peer had to send, only to return slots. */
  bool isDueCredit() const {
    return kind() == Frame::credit && returnedSlots_ >= slots / 2;
  }
  void release();
  /** Makes the slots of released frames available to the peer. */
  void repostReceives();

  // ── sending ──

  /**
   * True if there is room for one more request of any kind. If not, the descriptor becomes readable
   * when there is.
   */
  bool hasRoom();
  /** `urgent`: wakes the peer for this frame and for all earlier ones. */
  void send(Frame::Kind kind, std::span<const std::byte> body, bool urgent);
  void write(const Registration& from, uint64_t offset, size_t bytes, uint32_t key);
  void read(const Registration& into, uint64_t offset, size_t bytes, uint32_t key);
  bool isReading() const { return lastRead_ > completed_; }
  /** True if half of the slots are free again and the peer has not been informed. */
  bool owesCredit() const { return reposted_ - announced_ >= slots / 2; }
  /** True if frames were sent that do not wake the peer. */
  bool hasSilentFrames() const { return hasSilentFrames_; }

 private:
  static constexpr uint64_t slots = 32;     // receive buffers, on each side
  static constexpr uint64_t requests = 32;  // of this side that may be in progress

  /**
   * Requests an event for the next urgent frame, or for any completion while a local request is
   * awaited. Ends the connection if the NIC refuses.
   */
  void requestNotification();
  Next pollCompletions();
  void endFor(ibv_wc completion);
  /** Only the first cause counts. */
  void end(Next state, std::string why);
  void postReceive(uint64_t count);
  void post(ibv_send_wr request, ibv_sge piece, unsigned flags);
  uint64_t sendCredit() const { return slots - (sent_ - peerConsumed_); }
  bool isFull() const { return posted_ - completed_ == requests; }
  Frame& slot(uint64_t count) const { return frames()[count % slots]; }
  Frame& outgoing(uint64_t count) const { return frames()[slots + count % requests]; }
  Frame* frames() const { return reinterpret_cast<Frame*>(memory_.get()); }
  ibv_sge pieceOf(const Frame& frame, size_t bytes) const {
    return registration_.piece(static_cast<size_t>(&frame - frames()) * sizeof(Frame), bytes);
  }

  const Library& verbs_;
  rdma_cm_id* id_ = nullptr;
  ibv_pd* domain_ = nullptr;
  ibv_comp_channel* channel_ = nullptr;
  ibv_cq* completions_ = nullptr;
  Pages memory_;
  Registration registration_;

  uint64_t consumed_ = 0;      // received and released frames, in total
  uint64_t reposted_ = 0;      // of these, frames with a slot that is free again
  uint64_t announced_ = 0;     // of these, frames that were reported to the peer
  size_t frameBytes_ = 0;      // bytes of the frame that is not released, or 0
  uint64_t sent_ = 0;          // sent frames, in total
  uint64_t peerConsumed_ = 0;  // of these, frames with a slot that is free again
  uint64_t posted_ = 0;        // requests, in total
  uint64_t completed_ = 0;
  uint64_t returnedSlots_ = 0;  // by the current frame
  uint64_t lastRead_ = 0;       // number of the last request that is a read
  bool hasSilentFrames_ = false;
  bool isPolled_ = false;
  bool canAwaitUrgentFrames_ = true;  // false: the NIC has only events for all completions
  Next endState_ = Next::nothing;
  std::string whyEnded_;
};

}  // namespace rdma::verbs
#endif
