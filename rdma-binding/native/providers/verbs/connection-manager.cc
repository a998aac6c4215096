#include "connection-manager.h"

#ifdef VERBATIM_HAS_VERBS
#include <fcntl.h>

namespace rdma::verbs {

namespace {

/**
 * The connection manager's own default on RoCE is half a second or more. One lost packet would then
 * delay a vote for longer than the orderers wait before a view change.
 */
constexpr uint32_t defaultAckTimeoutMs = 67;

/** A NIC takes the timeout as n in 4.096 µs × 2ⁿ. Rounds up. */
uint8_t ackTimeoutExponent(uint32_t ms) {
  uint8_t exponent = 1;
  while (exponent < 31 && (uint64_t{4096} << exponent) < uint64_t{ms} * 1'000'000) ++exponent;
  return exponent;
}

}  // namespace

std::string whyUnsupported(const ibv_device& nic) {
  if (nic.transport_type == IBV_TRANSPORT_IB) return {};
  // iWARP lets only the connecting side send first, needs remote write access to the target of a
  // read, and takes the TCP port of the fallback.
  const char* kind = nic.transport_type == IBV_TRANSPORT_IWARP
                         ? " is an iWARP device"
                         : " is a device without reliable connections, such as EFA or usNIC";
  return std::string(nic.name) + kind + ": only RoCE and InfiniBand are supported";
}

ConnectionManager::ConnectionManager(const Library& verbs)
    : verbs_(verbs), channel_(verbs.rdma_create_event_channel()) {
  // A channel that blocks would stop the event loop.
  if (channel_ != nullptr && ::fcntl(channel_->fd, F_SETFL, O_NONBLOCK) != 0)
    verbs.rdma_destroy_event_channel(std::exchange(channel_, nullptr));
}

ConnectionManager::ConnectionManager(ConnectionManager&& other) noexcept
    : verbs_(other.verbs_),
      channel_(std::exchange(other.channel_, nullptr)),
      id_(std::exchange(other.id_, nullptr)) {}

ConnectionManager::~ConnectionManager() {
  if (id_ != nullptr) checkRelease("a connection", verbs_.rdma_destroy_id(id_));
  if (channel_ != nullptr) verbs_.rdma_destroy_event_channel(channel_);
}

Result<ConnectionManager> ConnectionManager::open(const Library& verbs) {
  ConnectionManager manager(verbs);
  if (manager.channel_ == nullptr ||
      verbs.rdma_create_id(manager.channel_, &manager.id_, nullptr, RDMA_PS_TCP) != 0) {
    return systemFailure("open the RDMA connection manager");
  }
  return manager;
}

Result<ConnectionManager> ConnectionManager::adopt(const Library& verbs,
                                                   rdma_cm_id* incoming) {
  ConnectionManager manager(verbs);
  if (manager.channel_ == nullptr || verbs.rdma_migrate_id(incoming, manager.channel_) != 0) {
    const Failure failure = systemFailure("take over an incoming connection");
    checkRelease("a connection", verbs.rdma_destroy_id(incoming));
    return failure;
  }
  manager.id_ = incoming;
  return manager;
}

Result<bool> ConnectionManager::configure(NicSettings settings) {
  const std::string reason = whyUnsupported(*id_->verbs->device);
  if (!reason.empty()) return Failure{Code::badArgument, reason};
  const auto set = [&](int option, uint8_t value) {
    return verbs_.rdma_set_option(id_, RDMA_OPTION_ID, option, &value, sizeof value) == 0;
  };
  const uint32_t ms = settings.ackTimeoutMs == 0 ? defaultAckTimeoutMs : settings.ackTimeoutMs;
  if (!set(RDMA_OPTION_ID_ACK_TIMEOUT, ackTimeoutExponent(ms)))
    return systemFailure("set the ACK timeout");
  // Without this option, the default that the administrator has given the port applies.
  if (settings.trafficClass != 0 && !set(RDMA_OPTION_ID_TOS, settings.trafficClass))
    return systemFailure("set the traffic class");
  return true;
}

bool ConnectionManager::next(Event& event) {
  rdma_cm_event* pending;
  if (verbs_.rdma_get_cm_event(channel_, &pending) != 0) {
    if (errno == EAGAIN || errno == EINTR) return false;
    // The descriptor may stay readable, so the owner must give up this channel.
    event = {RDMA_CM_EVENT_DEVICE_REMOVAL, id_, -errno};
    return true;
  }
  event = {pending->event, pending->id, pending->status};
  checkRelease("an event", verbs_.rdma_ack_cm_event(pending));
  return true;
}

}  // namespace rdma::verbs
#endif
