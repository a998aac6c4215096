#include "connection.h"

namespace rdma {

void Connection::onReadable() {
  if (disconnectReason != DisconnectReason::none || hasMessage || !burst_.hasRoom(messageBytesMax))
    return;
  const Arrival arrival = endpoint->receive({burst_.writePosition(), messageBytesMax});
  switch (arrival.kind) {
    case Arrival::nothing:
      break;
    case Arrival::woken:
      isWoken = true;
      break;
    case Arrival::disconnected:
      disconnectReason = DisconnectReason::hangUp;
      break;
    case Arrival::violation:
      disconnectReason = DisconnectReason::packetRule;
      break;
    case Arrival::message:
      hasMessage = true;
      burst_.add({id, Event::message}, arrival.bytes);
      break;
  }
}

void Connection::poll(bool isPolling) {
  if (!isLinked()) return;
  endpoint->setPolling(isPolling);
  if (!hasMessage && endpoint->poll()) onReadable();
}

Code Connection::read(uint64_t key, uint64_t offset, size_t bytes) {
  if (isReading_) return Code::noSlot;
  const Code code = endpoint->read(key, offset, bytes);
  isReading_ = code == Code::ok;
  return code;
}

void Connection::deliverRead() {
  if (!hasReadResult() || !burst_.hasRoom(endpoint->readResult().size())) return;
  const std::span<const std::byte> bytes = endpoint->readResult();
  std::memcpy(burst_.writePosition(), bytes.data(), bytes.size());
  burst_.add({id, Event::readComplete}, bytes.size());
  isReading_ = false;
}

Result<Region> Connection::grant(uint64_t bytes, Rights rights) {
  Result<Region> region = endpoint->grant(bytes, rights);
  if (region) regions_.push_back(*region);
  return region;
}

const Region* Connection::findRegion(uint64_t key) const {
  for (const Region& region : regions_) {
    if (region.token.key == key) return &region;
  }
  return nullptr;
}

}  // namespace rdma
