// Runs the endpoint of `verbs` on a fake NIC, whose verbs fail as those of real ones can. Prints a line
// for each rule, which begins with "held" or "BROKEN".
#include <fcntl.h>
#include <sys/eventfd.h>

#include <algorithm>
#include <cstdio>
#include <deque>
#include <string>
#include <vector>

#include "../../rdma-binding/native/providers/verbs/endpoint.h"

using namespace rdma;
using namespace rdma::verbs;

namespace {

/** What the NIC does, and what it was asked. */
struct Nic {
  bool refusesUrgentEvents = false;
  bool refusesAllEvents = false;
  bool refusesReceives = false;
  bool refusesMemory = false;
  int completionEventError = EAGAIN;
  int connectionEventError = EAGAIN;
  bool isEstablishing = true;
  std::deque<ibv_wc> completions;

  bool isArmedForAll = false;
  int sends = 0;
  std::vector<Frame*> slots;
  std::vector<std::string> released;
} nic;

ibv_device device;
ibv_context context;
ibv_pd domain;
ibv_cq completionQueue;
ibv_qp queuePair;
rdma_cm_id connection;
rdma_cm_event established;

int release(const char* what) {
  nic.released.push_back(what);
  return 0;
}

int failWith(int error) {
  errno = error;
  return -1;
}

void fakeOperations() {
  device.transport_type = IBV_TRANSPORT_IB;
  context.device = &device;
  completionQueue.context = queuePair.context = connection.verbs = &context;
  connection.qp = &queuePair;
  established.event = RDMA_CM_EVENT_ESTABLISHED;
  context.ops.req_notify_cq = [](ibv_cq*, int isUrgentOnly) {
    if (nic.refusesAllEvents || (isUrgentOnly && nic.refusesUrgentEvents)) return -EOPNOTSUPP;
    nic.isArmedForAll = !isUrgentOnly;
    return 0;
  };
  context.ops.post_recv = [](ibv_qp*, ibv_recv_wr* request, ibv_recv_wr**) {
    nic.slots.push_back(reinterpret_cast<Frame*>(request->sg_list->addr));
    return nic.refusesReceives ? ENOMEM : 0;
  };
  context.ops.post_send = [](ibv_qp*, ibv_send_wr*, ibv_send_wr**) { return ++nic.sends, 0; };
  context.ops.poll_cq = [](ibv_cq*, int, ibv_wc* into) {
    if (nic.completions.empty()) return 0;
    *into = nic.completions.front();
    nic.completions.pop_front();
    return 1;
  };
}

Library fakeLibrary() {
  Library verbs;
  verbs.ibv_alloc_pd = [](auto...) { return &domain; };
  verbs.ibv_dealloc_pd = [](auto...) { return release("domain"); };
  verbs.ibv_reg_mr_iova = [](ibv_pd*, void* address, auto...) {
    return nic.refusesMemory ? nullptr : new ibv_mr{.addr = address};
  };
  verbs.ibv_dereg_mr = [](ibv_mr* region) { return delete region, release("memory"); };
  verbs.ibv_create_comp_channel = [](auto...) { return new ibv_comp_channel{.fd = eventfd(0, 0)}; };
  verbs.ibv_destroy_comp_channel = [](ibv_comp_channel* channel) { return delete channel, 0; };
  verbs.ibv_create_cq = [](auto...) { return &completionQueue; };
  verbs.ibv_destroy_cq = [](auto...) { return 0; };
  verbs.ibv_get_cq_event = [](auto...) {
    return nic.completionEventError == 0 ? 0 : failWith(nic.completionEventError);
  };
  verbs.ibv_ack_cq_events = [](auto...) {};
  verbs.rdma_create_event_channel = [] { return new rdma_event_channel{eventfd(0, 0)}; };
  verbs.rdma_destroy_event_channel = [](rdma_event_channel* channel) { delete channel; };
  verbs.rdma_migrate_id = [](auto...) { return 0; };
  verbs.rdma_destroy_id = [](auto...) { return 0; };
  verbs.rdma_set_option = [](auto...) { return 0; };
  verbs.rdma_accept = [](auto...) { return 0; };
  verbs.rdma_create_qp = [](auto...) { return 0; };
  verbs.rdma_destroy_qp = [](auto...) { release("queue pair"); };
  verbs.rdma_get_cm_event = [](rdma_event_channel*, rdma_cm_event** event) {
    *event = &established;
    return std::exchange(nic.isEstablishing, false) ? 0 : failWith(nic.connectionEventError);
  };
  verbs.ibv_wc_status_str = [](auto...) { return "its status"; };
  verbs.rdma_event_str = [](auto...) { return "its event"; };
  verbs.rdma_ack_cm_event = [](auto...) { return 0; };
  return verbs;
}

const Library library = fakeLibrary();

Arrival::Kind receive(Endpoint& endpoint) {
  std::byte message[messageBytesMax];
  return endpoint.receive(message).kind;
}

/** A connection over a new NIC. Null if it is refused. */
std::unique_ptr<Endpoint> connect(Nic behaviour = {}) {
  nic = behaviour;
  Result<std::unique_ptr<Endpoint>> endpoint = VerbsEndpoint::accept(library, {}, &connection);
  if (!endpoint) return nullptr;
  receive(**endpoint);
  return std::move(*endpoint);
}

constexpr uint64_t peerKey = 7;

/** A connection on which each side has granted a region to the other. */
std::unique_ptr<Endpoint> connectWithRegions(Rights ofPeersRegion) {
  std::unique_ptr<Endpoint> endpoint = connect();
  (void)endpoint->grant(4096, Rights::write);
  const RegionBody offer{{peerKey, 4096, ofPeersRegion}, 1};
  nic.slots[0]->kind = Frame::region;
  std::memcpy(nic.slots[0]->body, &offer, sizeof offer);
  nic.completions = {{.opcode = IBV_WC_RECV, .byte_len = frameHeaderBytes + sizeof offer}};
  receive(*endpoint);
  return endpoint;
}

/** The receives are flushed before the NIC reports what became of the first request. */
Arrival::Kind verdictAfter(ibv_wc_status ofRequest) {
  const std::unique_ptr<Endpoint> endpoint = connect();
  nic.completions = {{.wr_id = 0, .status = IBV_WC_WR_FLUSH_ERR}, {.wr_id = 1, .status = ofRequest}};
  return receive(*endpoint);
}

void check(const char* rule, bool holds) { std::printf("%s: %s\n", holds ? "held" : "BROKEN", rule); }

void checkEvents() {
  std::unique_ptr<Endpoint> endpoint = connect();
  check("a NIC is armed only for urgent frames", endpoint && !nic.isArmedForAll);
  endpoint = connect({.refusesUrgentEvents = true});
  check("a NIC that refuses that is armed for all completions", std::exchange(nic.isArmedForAll, false));
  nic.completionEventError = 0;
  check("and again after each event", receive(*endpoint) == Arrival::nothing && nic.isArmedForAll);
  nic.refusesAllEvents = true;
  check("a connection ends if it cannot be armed", receive(*endpoint) == Arrival::disconnected);
  check("a NIC without events is refused", !connect({.refusesAllEvents = true}));
  check("a NIC that takes no receives is refused", !connect({.refusesReceives = true}));
  for (int* error : {&nic.completionEventError, &nic.connectionEventError}) {
    endpoint = connect();
    *error = EIO;
    check("a connection ends with a channel of events", receive(*endpoint) == Arrival::disconnected);
  }
}

void checkClosing() {
  connectWithRegions(Rights::write).reset();
  check("the queue pair ends first, and the domain last",
        nic.released == std::vector<std::string>{"queue pair", "memory", "memory", "domain"});
  for (const ibv_wc_status status : {IBV_WC_REM_ACCESS_ERR, IBV_WC_REM_OP_ERR, IBV_WC_RETRY_EXC_ERR})
    check("a request that fails is no violation", verdictAfter(status) == Arrival::disconnected);
  check("a queue pair that ends by itself is none either",
        verdictAfter(IBV_WC_WR_FLUSH_ERR) == Arrival::disconnected);
  const std::unique_ptr<Endpoint> endpoint = connect();
  nic.completions = {{.wr_id = 0, .status = IBV_WC_LOC_LEN_ERR, .vendor_err = 77}};
  check("a frame that is too long is one", receive(*endpoint) == Arrival::violation);
  check("the cause is told", endpoint->whyEnded().ends_with("its status, vendor's error 77"));
}

void checkLackOfMemory() {
  std::unique_ptr<Endpoint> endpoint = connectWithRegions(Rights::write);
  nic.refusesMemory = true;
  nic.sends = 0;
  const bool isLost = endpoint->write(peerKey, 0, asBytes(peerKey)) == Code::system;
  endpoint->publish(peerKey, 0, sizeof peerKey);
  endpoint->wake();
  check("no mark announces a write that was lost", isLost && nic.sends == 0);
  check("its connection ends", receive(*endpoint) == Arrival::disconnected);
  endpoint = connectWithRegions(Rights::read);
  nic.refusesMemory = true;
  check("a read without memory ends the connection, and is not blamed on the peer",
        endpoint->read(peerKey, 0, 64) == Code::ok && receive(*endpoint) == Arrival::disconnected &&
            endpoint->readResult().empty());
}

}  // namespace

int main() {
  fakeOperations();
  checkEvents();
  checkClosing();
  checkLackOfMemory();
}
