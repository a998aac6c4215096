#include "reactor.h"

#include <fcntl.h>
#include <sched.h>

#include <algorithm>
#include <utility>

namespace rdma {

namespace {

/** After this many bytes of payload in a turn, payload of further peers waits for the next turn. */
constexpr size_t payloadBytesPerTurn = 1 << 20;

/**
 * Up to this much payload is read before votes and proposals, which may name it: another turn would
 * take longer than hashing it.
 */
constexpr uint64_t inlinePayloadMax = 64 << 10;

}  // namespace

Reactor::Reactor(Napi::Env env, std::unique_ptr<Provider> provider, Burst burst,
                 Napi::Function onBurst, std::chrono::microseconds pollTime)
    : env_(env),
      onBurst_(Napi::Persistent(onBurst)),
      context_(env, "verbatim-rdma"),
      loop_(EventLoop::begin(env, *this)),
      provider_(std::move(provider)),
      burst_(burst),
      pollTime_(pollTime) {}

void Reactor::shutDown() {
  if (loop_ == nullptr) return;
  while (!connections_.empty()) remove(connections_.begin()->first);
  if (listenerHandle_ != nullptr) loop_->close(listenerHandle_);
  listener_.reset();
  std::exchange(loop_, nullptr)->end();
  // The function refers to the device, which could otherwise never be collected.
  onBurst_.Reset();
}

// ── peers ──

Result<bool> Reactor::listen(const std::string& address) {
  if (loop_ == nullptr || listener_) {
    return Failure{Code::badArgument, "the device is closed or already listens"};
  }
  Result<std::unique_ptr<Listener>> listener = provider_->listen(address);
  if (!listener) return listener.failure();
  listener_ = std::move(*listener);
  listenerHandle_ = loop_->watch(listener_->descriptor(), *this);
  return true;
}

void Reactor::onReadable() {
  if (!burst_.hasRoom(0)) return;
  Result<std::unique_ptr<Endpoint>> endpoint = listener_->accept();
  if (!endpoint) {
    acceptFailure_ = endpoint.failure().message;
    if (endpoint.failure().code == Code::peerGone) return;
    // No descriptors are left, for example. The waiting connection would wake the loop again and
    // again, so the listener is not watched until the next heartbeat.
    loop_->close(std::exchange(listenerHandle_, nullptr));
    if (endpoint.failure().code == Code::nicRemoved) listener_.reset();
    return;
  }
  const int32_t id = *endpoint ? add(std::move(*endpoint)) : 0;
  if (id != 0) burst_.add({id, Event::accepted});
}

int32_t Reactor::connect(const std::string& address) {
  if (loop_ == nullptr) return 0;
  Result<std::unique_ptr<Endpoint>> endpoint = provider_->connect(address);
  connectFailure_ = endpoint ? std::string() : endpoint.failure().message;
  return endpoint ? add(std::move(*endpoint)) : 0;
}

int32_t Reactor::connectOver(int descriptor) {
  Descriptor own(::fcntl(descriptor, F_DUPFD_CLOEXEC, 0));
  if (loop_ == nullptr || !own) return 0;
  Result<std::unique_ptr<Endpoint>> endpoint = provider_->adopt(std::move(own), {});
  return endpoint ? add(std::move(*endpoint)) : 0;
}

Result<bool> Reactor::adopt(int descriptor, std::span<const std::byte> received) {
  if (loop_ == nullptr || !burst_.hasRoom(0)) {
    return Failure{Code::noSlot, "the device is closed, or too many events wait"};
  }
  Descriptor own(::fcntl(descriptor, F_DUPFD_CLOEXEC, 0));
  if (!own) return systemFailure("duplicate a socket");
  Result<std::unique_ptr<Endpoint>> endpoint = provider_->adopt(std::move(own), received);
  if (!endpoint) return endpoint.failure();
  const int32_t id = add(std::move(*endpoint));
  if (id == 0) return Failure{Code::system, "the event loop cannot watch the socket"};
  burst_.add({id, Event::accepted});
  // The bytes that were read before make no descriptor readable: the next turn looks for them.
  find(id)->hasMessage = true;
  return true;
}

int32_t Reactor::add(std::unique_ptr<Endpoint> endpoint) {
  // After weeks of connection attempts all numbers were used. They restart, without those in use.
  do lastId_ = lastId_ % INT32_MAX + 1;
  while (connections_.contains(lastId_));
  auto connection = std::make_unique<Connection>(lastId_, std::move(endpoint), burst_);
  connection->handle = loop_->watch(connection->endpoint->descriptor(), *connection);
  if (connection->handle == nullptr) return 0;
  connections_.emplace(lastId_, std::move(connection));
  return lastId_;
}

Connection* Reactor::find(int32_t id) {
  const auto found = connections_.find(id);
  return found == connections_.end() ? nullptr : found->second.get();
}

void Reactor::remove(int32_t id) {
  if (const Connection* connection = find(id)) loop_->close(connection->handle);
  connections_.erase(id);
}

void Reactor::stayAwake() {
  if (!isAsleep_) return;
  setSleeping(false);
  loop_->keepAwake(true);
}

void Reactor::flush() {
  if (loop_ == nullptr) return;
  // If something else has woken the loop, peers that answer at once need not wake it again.
  stayAwake();
  if (pollTime_.count() > 0) pollsUntil_ = std::chrono::steady_clock::now() + pollTime_;
  for (auto& [id, connection] : connections_) {
    if (connection->link) connection->link->flush();
  }
}

void Reactor::holdPayload(bool isHeld) {
  for (auto& [id, connection] : connections_) {
    if (connection->link) connection->link->holdPayload(isHeld);
  }
}

uint32_t Reactor::countUnsentPayload() {
  uint32_t count = 0;
  for (auto& [id, connection] : connections_)
    count += connection->isLinked() && connection->link->hasUnsentPayload();
  return count;
}

bool Reactor::heartbeat() {
  for (auto& [id, connection] : connections_) {
    if (connection->isLinked()) connection->disconnectReason = connection->link->heartbeat();
  }
  if (listener_ && !listener_->isReachable()) {
    if (listenerHandle_ != nullptr) loop_->close(std::exchange(listenerHandle_, nullptr));
    listener_.reset();
  }
  if (listener_ && listenerHandle_ == nullptr) {
    listenerHandle_ = loop_->watch(listener_->descriptor(), *this);
  }
  return listener_ != nullptr;
}

// ── turns ──

void Reactor::beforeSleep() {
  if (pollsUntil_ && std::chrono::steady_clock::now() >= *pollsUntil_) pollsUntil_.reset();
  for (auto& [id, connection] : connections_) connection->poll(pollsUntil_.has_value());
  // The thread that this one waits for may be waiting for this core.
  if (!turn() && pollsUntil_) ::sched_yield();
  if (loop_ == nullptr) return;
  if (pollsUntil_ || !tryToSleep()) loop_->keepAwake(true);
}

void Reactor::afterSleep() {
  const auto isWoken = [](const auto& entry) { return entry.second->isWoken; };
  const bool isWokenByPeer = isAsleep_ && std::ranges::any_of(connections_, isWoken);
  // Not later, so that the other devices of this thread do not take the loop for busy.
  loop_->keepAwake(false);
  setSleeping(false);
  // The peer need not wait for Node's immediates and timers. What arrives during this turn is read
  // in `beforeSleep`, without a further round of the loop.
  if (isWokenByPeer) turn();
}

bool Reactor::turn() {
  readConnections();
  const bool hasEvents = burst_.count() > 0;
  if (hasEvents) {
    deliverBurst();
    flush();
  }
  for (auto next = connections_.begin(); next != connections_.end();) {
    Connection& connection = *(next++)->second;
    if (connection.isReported) {
      remove(connection.id);
      continue;
    }
    if (std::exchange(connection.hasMessage, false)) connection.onReadable();
    connection.endpoint->flush();
  }
  return hasEvents;
}

bool Reactor::tryToSleep() {
  if (!loop_->willBlock()) return false;
  // Announce the sleep, then check for data once more: a peer that writes after this check sends a
  // wake-up.
  setSleeping(true);
  if (hasWork()) setSleeping(false);
  return isAsleep_;
}

void Reactor::setSleeping(bool isAsleep) {
  if (std::exchange(isAsleep_, isAsleep) == isAsleep) return;
  for (auto& [id, connection] : connections_) connection->endpoint->setSleeping(isAsleep);
}

bool Reactor::hasWork() const {
  for (const auto& [id, connection] : connections_) {
    const bool hasUnreadLink = connection->link && connection->link->hasUnread();
    if (hasUnreadLink || connection->disconnectReason != DisconnectReason::none ||
        connection->hasReadResult())
      return true;
  }
  return burst_.count() > 0;
}

uint64_t Reactor::unreadPayloadBytes() const {
  uint64_t bytes = 0;
  for (const auto& [id, connection] : connections_) {
    if (connection->isLinked()) bytes += connection->link->unreadPayloadBytes();
  }
  return bytes;
}

void Reactor::readConnections() {
  // In each turn another linked peer comes first, so that none can fill every burst. Deferred
  // payload is read in the order of the votes before it: if every second turn reads payload, some
  // peers would otherwise never be first in it.
  const auto from = isPayloadDeferred_ ? connections_.lower_bound(lastFirst_)
                                       : connections_.upper_bound(lastFirst_);
  const auto first = std::find_if(from, connections_.end(),
                                  [](const auto& entry) { return entry.second->link != nullptr; });
  lastFirst_ = first == connections_.end() ? 0 : first->first;
  const auto forEach = [&](auto&& serve) {
    for (auto next = first; next != connections_.end(); ++next) serve(*next->second);
    for (auto next = connections_.begin(); next != first; ++next) serve(*next->second);
  };
  const auto readPayload = [&] {
    const size_t before = burst_.used();
    forEach([&](Connection& connection) {
      if (connection.isLinked() && burst_.used() - before < payloadBytesPerTurn) {
        connection.disconnectReason = connection.link->readPayload(connection.id, burst_);
      }
    });
  };
  // Votes do not wait while much payload is hashed. Payload is deferred by one turn at most, and is
  // then read first, so that a flood of votes cannot leave it without room.
  const bool isPayloadFirst =
      std::exchange(isPayloadDeferred_, false) || unreadPayloadBytes() <= inlinePayloadMax;
  if (isPayloadFirst) readPayload();
  forEach([&](Connection& connection) {
    const bool isWoken = std::exchange(connection.isWoken, false);
    connection.deliverRead();
    if (connection.isLinked()) {
      connection.disconnectReason = connection.link->readUrgent(connection.id, isWoken, burst_);
    }
  });
  if (!isPayloadFirst) {
    isPayloadDeferred_ = burst_.count() > 0;
    if (!isPayloadDeferred_) readPayload();
  }
  for (auto& [id, connection] : connections_) {
    if (connection->disconnectReason == DisconnectReason::none || !burst_.hasRoom(0)) continue;
    burst_.add({id, Event::disconnected, 0, 0, static_cast<int32_t>(connection->disconnectReason)});
    connection->isReported = true;
  }
}

void Reactor::deliverBurst() {
  // Plain Node-API: in a worker that is being terminated JavaScript cannot run any more, which the
  // C++ wrappers treat as a fatal error.
  const Napi::HandleScope scope(env_);
  const napi_value count = Napi::Number::New(env_, static_cast<double>(burst_.count()));
  // If the callback closes the device, this handle keeps it alive. The rest of the turn does not
  // enter V8, so no garbage is collected there.
  const napi_value onBurst = onBurst_.Value();
  napi_make_callback(env_, context_, onBurst, onBurst, 1, &count, nullptr);
  burst_.clear();
  bool isThrown = false;
  napi_value error;
  if (napi_is_exception_pending(env_, &isThrown) == napi_ok && isThrown &&
      napi_get_and_clear_last_exception(env_, &error) == napi_ok) {
    // No caller can catch it. It ends the process like any other uncaught exception.
    napi_fatal_exception(env_, error);
  }
}

}  // namespace rdma
