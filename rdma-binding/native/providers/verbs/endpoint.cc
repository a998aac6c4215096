#include "endpoint.h"

#ifdef VERBATIM_HAS_VERBS
#include <netinet/in.h>
#include <sys/epoll.h>

#include <algorithm>
#include <cstdlib>

namespace rdma::verbs {

namespace {

/** Messages and region offers that may wait to be sent. Once there is a link, none are sent. */
constexpr size_t outboxMax = 16;
constexpr int resolveMsMax = 2000;
constexpr char lackOfMemory[] =
    "the NIC registers no more memory (the limit on locked memory may be too low)";

/** The local address on the route to the peer, with port 0. */
Address localAddressFor(const Address& remote) {
  Address local;
  // Connecting a UDP socket sends nothing: it makes the kernel look up the route.
  const Descriptor socket(::socket(remote.storage.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  local.bytes = sizeof local.storage;
  if (::connect(socket.get(), remote.get(), remote.bytes) != 0 ||
      ::getsockname(socket.get(), local.get(), &local.bytes) != 0) {
    return {};
  }
  // The port is at the same offset in IPv4 and IPv6 addresses.
  reinterpret_cast<sockaddr_in*>(local.get())->sin_port = 0;
  return local;
}

rdma_conn_param connectionParameters() {
  rdma_conn_param parameters{};
  parameters.responder_resources = parameters.initiator_depth = 1;  // one read at a time
  parameters.retry_count = 7;
  parameters.rnr_retry_count = 6;  // 7 means without limit
  return parameters;
}

}  // namespace

// ── connecting ──

VerbsEndpoint::VerbsEndpoint(const Library& verbs, ConnectionManager manager)
    : verbs_(verbs),
      manager_(std::move(manager)),
      queuePair_(verbs),
      remoteRegions_(verbs, queuePair_) {}

/**
 * The queue pair ends before the regions do. Otherwise the NIC would answer the peer's writes under
 * way with an access error, and fail its own.
 */
VerbsEndpoint::~VerbsEndpoint() { queuePair_.close(); }

Result<bool> VerbsEndpoint::open(NicSettings settings) {
  const Result<bool> configured = manager_.configure(settings);
  if (!configured) return configured.failure();
  const Result<bool> opened = queuePair_.open(manager_.id());
  if (!opened) return opened.failure();
  events_ = Descriptor(::epoll_create1(EPOLL_CLOEXEC));
  for (const int descriptor : {queuePair_.descriptor(), manager_.descriptor()}) {
    epoll_event event{};
    event.events = EPOLLIN;
    if (::epoll_ctl(events_.get(), EPOLL_CTL_ADD, descriptor, &event) != 0) {
      return systemFailure("watch the events of a NIC");
    }
  }
  return true;
}

Result<std::unique_ptr<Endpoint>> VerbsEndpoint::connect(const Library& verbs, NicSettings settings,
                                                         Address address) {
  Result<ConnectionManager> manager = ConnectionManager::open(verbs);
  if (!manager) return manager.failure();
  std::unique_ptr<VerbsEndpoint> endpoint(new VerbsEndpoint(verbs, std::move(*manager)));
  rdma_cm_id* id = endpoint->manager_.id();
  // Binding to the local address on the route selects the NIC: `id->verbs` is set at once.
  Address source = localAddressFor(address);
  if (source.bytes == 0 || verbs.rdma_bind_addr(id, source.get()) != 0 || id->verbs == nullptr) {
    return Failure{Code::peerGone, "no RDMA device on the route to the peer"};
  }
  const Result<bool> opened = endpoint->open(settings);
  if (!opened) return opened.failure();
  if (verbs.rdma_resolve_addr(id, nullptr, address.get(), resolveMsMax) != 0) {
    return systemFailure("resolve the peer's address");
  }
  return endpoint;
}

Result<std::unique_ptr<Endpoint>> VerbsEndpoint::accept(const Library& verbs, NicSettings settings,
                                                        rdma_cm_id* incoming) {
  Result<ConnectionManager> manager = ConnectionManager::adopt(verbs, incoming);
  if (!manager) return manager.failure();
  std::unique_ptr<VerbsEndpoint> endpoint(new VerbsEndpoint(verbs, std::move(*manager)));
  const Result<bool> opened = endpoint->open(settings);
  if (!opened) return opened.failure();
  rdma_conn_param accepted = connectionParameters();
  if (verbs.rdma_accept(incoming, &accepted) != 0) return systemFailure("accept a connection");
  return endpoint;
}

Arrival::Kind VerbsEndpoint::handleConnectionEvent() {
  ConnectionManager::Event event;
  if (!manager_.next(event)) return Arrival::nothing;
  rdma_cm_id* id = manager_.id();
  rdma_conn_param proposed = connectionParameters();
  const auto fail = [&](std::string why) {
    queuePair_.fail(std::move(why));
    return Arrival::disconnected;
  };
  switch (event.type) {
    case RDMA_CM_EVENT_ADDR_RESOLVED:
      if (verbs_.rdma_resolve_route(id, resolveMsMax) == 0) return Arrival::nothing;
      return fail(systemFailure("resolve the RDMA route").message);
    case RDMA_CM_EVENT_ROUTE_RESOLVED:
      if (verbs_.rdma_connect(id, &proposed) == 0) return Arrival::nothing;
      return fail(systemFailure("connect the queue pair").message);
    case RDMA_CM_EVENT_ESTABLISHED:
      isConnected_ = true;
      sendPending();
      return Arrival::nothing;
    case RDMA_CM_EVENT_TIMEWAIT_EXIT:
      return Arrival::nothing;
    default:  // includes ADDR_CHANGE: a bond has moved the local address to another port
      return fail(std::string("the connection manager reports ") +
                  verbs_.rdma_event_str(event.type) + ", status " + std::to_string(event.status));
  }
}

// ── receiving ──

Arrival VerbsEndpoint::receive(std::span<std::byte> into) {
  queuePair_.acknowledgeEvents();
  Arrival arrival{processFrames()};
  if (arrival.kind == Arrival::message) {
    const std::span<const std::byte> body = queuePair_.body();
    std::ranges::copy(body, into.begin());
    arrival.bytes = body.size();
    queuePair_.release();
  }
  sendPending();
  // Frames that arrived before a disconnect are handled before it.
  return arrival.kind == Arrival::nothing ? Arrival{handleConnectionEvent()} : arrival;
}

bool VerbsEndpoint::poll() {
  // A message, a violation and a failure stay in the queue pair, where `receive` finds them again.
  const Arrival::Kind kind = processFrames();
  return kind != Arrival::nothing && kind != Arrival::woken;
}

/** Carries out frames, up to the next message. */
Arrival::Kind VerbsEndpoint::processFrames() {
  for (Arrival::Kind result = Arrival::nothing;;) {
    switch (queuePair_.next()) {
      case QueuePair::Next::nothing:
        return result;
      case QueuePair::Next::disconnected:
        return Arrival::disconnected;
      case QueuePair::Next::violation:
        return Arrival::violation;
      case QueuePair::Next::frame:
        if (queuePair_.kind() == Frame::message && !queuePair_.body().empty())
          return Arrival::message;
        if (!handleFrame(queuePair_.kind(), queuePair_.body())) return Arrival::violation;
        // Wake-ups without data count against a peer. On a fast NIC, one that only receives returns
        // slots more often than such wake-ups are tolerated.
        if (!queuePair_.isDueCredit()) result = Arrival::woken;
        queuePair_.release();
    }
  }
}

bool VerbsEndpoint::handleFrame(uint64_t kind, std::span<const std::byte> body) {
  RegionBody offer;
  MarksBody marks;
  switch (kind) {
    case Frame::credit:
      return body.empty();
    case Frame::region:
      // Before the first local grant the peer is not authenticated.
      return !localRegions_.isEmpty() && readValue(body, offer) && remoteRegions_.add(offer);
    case Frame::marks: {
      if (isFenced_ || !readValue(body, marks)) return false;
      LocalRegion* region = localRegions_.find(marks.key, Rights::write);
      if (region != nullptr) region->marks = marks.marks;
      return region != nullptr;
    }
    default:
      return false;
  }
}

// ── local regions ──

Result<Region> VerbsEndpoint::grant(uint64_t bytes, Rights rights) {
  Result<RegionToken> made = localRegions_.makeToken(bytes, rights);
  if (!made) return made.failure();
  const RegionToken& token = *made;
  Pages memory(bytes);
  if (!memory) return systemFailure("map memory for a region");
  const int remote = rights == Rights::write ? IBV_ACCESS_REMOTE_WRITE : IBV_ACCESS_REMOTE_READ;
  Registration registration =
      Registration::forPeer(verbs_, queuePair_.domain(), memory.span(), remote);
  if (!registration) {
    return systemFailure("register memory (the limit on locked memory may be too low)");
  }
  LocalRegion& region = localRegions_.add(token);
  region.memory = std::move(memory);
  region.registration = std::move(registration);
  add(Frame::region, asBytes(RegionBody{token, region.registration.remoteKey()}));
  return Region{token, region.memory.get()};
}

void VerbsEndpoint::fence() {
  isFenced_ = true;
  for (LocalRegion& region : localRegions_.all()) {
    // The NIC could still write to this memory: abort.
    if (region.registration.deregister() != 0) ::abort();
    region.marks = {};
  }
}

// ── sending ──

Code VerbsEndpoint::write(uint64_t key, uint64_t offset,
                          std::span<const std::byte> bytes) {
  const Code code = remoteRegions_.write(key, offset, bytes);
  // Without memory for the mirror the bytes are lost. The peer would take a mark for them as a lie.
  if (code == Code::system) queuePair_.fail(lackOfMemory);
  return code;
}

Code VerbsEndpoint::read(uint64_t key, uint64_t offset, size_t bytes) {
  const Code code = remoteRegions_.read(key, offset, bytes);
  if (code != Code::system) return code;
  // A lack of memory here is no fault of the peer, so the read ends as one does with its connection.
  queuePair_.fail(lackOfMemory);
  return Code::ok;
}

Code VerbsEndpoint::send(std::span<const std::byte> message) {
  if (message.empty()) return Code::badArgument;
  if (message.size() > messageBytesMax) return Code::tooLong;
  flush();
  if (outbox_.size() >= outboxMax) return Code::noSlot;
  add(Frame::message, message);
  flush();
  return Code::ok;
}

void VerbsEndpoint::add(Frame::Kind kind, std::span<const std::byte> body) {
  outbox_.push_back({kind, {body.begin(), body.end()}});
}

bool VerbsEndpoint::wake() {
  wakesPeer_ = true;
  flush();
  return true;
}

void VerbsEndpoint::flush() {
  // Handles returned slots and marks. The event loop calls `receive` for messages and disconnects.
  processFrames();
  sendPending();
}

void VerbsEndpoint::sendPending() {
  queuePair_.repostReceives();
  while (isConnected_ && queuePair_.hasRoom() && sendNext()) {
  }
}

/** Returns false if nothing waits to be sent. */
bool VerbsEndpoint::sendNext() {
  if (remoteRegions_.sendNext(wakesPeer_)) return true;
  if (!outbox_.empty()) {
    const auto& [kind, body] = outbox_.front();
    queuePair_.send(kind, body, true);
    outbox_.pop_front();
  } else if ((wakesPeer_ && queuePair_.hasSilentFrames()) || queuePair_.owesCredit()) {
    queuePair_.send(Frame::credit, {}, true);
  } else {
    wakesPeer_ = false;
    return false;
  }
  return true;
}

}  // namespace rdma::verbs
#endif
