#include "link.h"

#include <algorithm>
#include <utility>

namespace rdma {

namespace {

// A peer's share of one turn, for the board and for each ring. A burst has room for the events of
// 21 peers that use their whole share. If its bytes run out, other peers come first in the next
// turn.
constexpr size_t eventsPerTurn = 64;
constexpr int registersPerTurn = 1024;
constexpr size_t bytesPerTurn = 512 << 10;

/**
 * Partly written registers and wake-ups without data that are tolerated between two heartbeats. A
 * correct peer causes a few.
 */
constexpr int errorBudgetMax = 1000;
/**
 * Local heartbeats without one of the peer. Time for which this process was suspended does not
 * count: it sends none.
 */
constexpr int missedHeartbeatsMax = 6;

static_assert(Layout{registersMax}.bytes()[0] <= regionBytesMax &&
              Layout{registersMax}.bytes()[1] <= regionBytesMax);

}  // namespace

Link::Link(Endpoint& endpoint, const std::array<Region, linkRegions>& localRegions,
           const std::array<uint64_t, linkRegions>& remoteKeys, Layout layout, LinkKeysPtr keys)
    : endpoint_(endpoint),
      remote_{RemoteRegion{endpoint, remoteKeys[0]}, RemoteRegion{endpoint, remoteKeys[1]}},
      local_{LocalRegion{endpoint, localRegions[0]}, LocalRegion{endpoint, localRegions[1]}},
      layout_(layout),
      keys_(std::move(keys)),
      boardWriter_(remote_[0], layout, keys_->sending.board),
      boardReader_(local_[0], layout, keys_->receiving.board),
      ringWriters_{makeRingWriter(proposalRing), makeRingWriter(controlRing),
                   makeRingWriter(payloadRing)},
      ringReaders_{makeRingReader(proposalRing), makeRingReader(controlRing),
                   makeRingReader(payloadRing)},
      errorBudget_(errorBudgetMax) {}

void Link::writeRegister(uint32_t registerIndex, const std::byte* body) {
  boardWriter_.write(registerIndex, body);
  needsWake_ = true;
}

bool Link::pushRecord(uint32_t ringId, const RecordContent& content) {
  if (!ringWriters_[ringId].hasRoom(content.bytes.size())) {
    if (ringId == controlRing) awaitsDrain_ = true;
    return false;
  }
  ringWriters_[ringId].write(content);
  if (ringId == payloadRing && isPayloadHeld_) {
    hasHeldRecords_ = true;
    return true;
  }
  ringWriters_[ringId].publish();
  needsWake_ = true;
  return true;
}

void Link::holdPayload(bool isHeld) {
  isPayloadHeld_ = isHeld;
  if (isHeld || !std::exchange(hasHeldRecords_, false)) return;
  ringWriters_[payloadRing].publish();
  needsWake_ = true;
}

bool Link::hasUnsentPayload() {
  const uint64_t key = remote_[regionOf(payloadRing)].key;
  if (endpoint_.hasUnsent(key)) endpoint_.flush();
  return awaitsPayloadDrain_ = endpoint_.hasUnsent(key);
}

void Link::flush() {
  if (needsWake_ && endpoint_.wake()) needsWake_ = false;
}

bool Link::hasUnread() const {
  return boardReader_.hasUnread() || isPayloadDrained() ||
         std::ranges::any_of(ringReaders_, &RingReader::hasUnread);
}

DisconnectReason Link::readUrgent(int32_t connectionId, bool isWoken, Burst& burst) {
  if (!isWoken && !hasUnread()) return DisconnectReason::none;
  const size_t countBefore = burst.count();
  DisconnectReason reason = readBoard(connectionId, burst);
  if (reason == DisconnectReason::none) reason = readRing(connectionId, proposalRing, burst);
  if (reason == DisconnectReason::none) reason = readRing(connectionId, controlRing, burst);
  const bool hadData = burst.count() != countBefore || ringReaders_[payloadRing].hasUnread();
  // Data can be read before its writer flushes. The wake-up that follows is not needless.
  const bool isLateWakeUp = std::exchange(expectsLateWakeUp_, hadData);
  if (reason != DisconnectReason::none || hadData || isLateWakeUp) return reason;
  // The peer caused this read and had no data. It is charged for that, unless the burst was full.
  const bool hadRoom = burst.hasRoom(recordBytesMax(controlRing) + 2 * sizeof(Digest));
  return hadRoom && --errorBudget_ < 0 ? DisconnectReason::noise : DisconnectReason::none;
}

DisconnectReason Link::readPayload(int32_t connectionId, Burst& burst) {
  const size_t countBefore = burst.count();
  const DisconnectReason reason = readRing(connectionId, payloadRing, burst);
  if (burst.count() != countBefore) expectsLateWakeUp_ = true;
  return reason;
}

DisconnectReason Link::readBoard(int32_t connectionId, Burst& burst) {
  const size_t end = burst.count() + eventsPerTurn;
  for (int reads = 0;
       reads < registersPerTurn && burst.count() < end && burst.hasRoom(registerBytes); ++reads) {
    const uint32_t registerIndex = boardReader_.next();
    if (registerIndex == BoardReader::none) break;
    std::byte* body = burst.writePosition();
    const BoardReader::ReadResult result = boardReader_.read(registerIndex, body);
    if (result == BoardReader::ReadResult::invalid && --errorBudget_ < 0)
      return DisconnectReason::noise;
    if (result != BoardReader::ReadResult::changed) continue;
    if (registerIndex < layout_.registerCount) {
      burst.add({connectionId, Event::registerUpdate, 0, 0, static_cast<int32_t>(registerIndex)},
                registerBytes);
      continue;
    }
    uint64_t consumed;
    std::memcpy(&consumed, body, sizeof consumed);
    if (!ringWriters_[registerIndex - layout_.registerCount].updateCredit(consumed))
      return DisconnectReason::creditRule;
  }
  const uint64_t drainedBytes =
      std::min(recordBytesMax(controlRing), layout_.ringBytes(controlRing) / 2);
  if (awaitsDrain_ && ringWriters_[controlRing].hasRoom(drainedBytes) && burst.hasRoom(0)) {
    awaitsDrain_ = false;
    burst.add({connectionId, Event::drain});
  }
  if (isPayloadDrained() && burst.hasRoom(0)) {
    awaitsPayloadDrain_ = false;
    burst.add({connectionId, Event::drain});
  }
  return DisconnectReason::none;
}

DisconnectReason Link::readRing(int32_t connectionId, uint32_t ringId, Burst& burst) {
  constexpr size_t hashes = 2 * sizeof(Digest);
  RingReader& ring = ringReaders_[ringId];
  const size_t usedBefore = burst.used();
  const size_t end = burst.count() + eventsPerTurn;
  while (burst.count() < end && burst.used() - usedBefore < bytesPerTurn) {
    RecordHeader header;
    const RingReader::Next next = ring.next(header);
    if (next == RingReader::Next::broken) return DisconnectReason::ringRule;
    if (next == RingReader::Next::none) break;
    if (!burst.hasRoom(hashes + header.length)) break;
    std::byte* output = burst.writePosition();
    Digest hash1, hash2;
    if (!ring.readRecord(header, output + hashes, hash1, hash2))
      return DisconnectReason::macFailure;
    std::memcpy(output, hash1.data(), sizeof hash1);
    std::memcpy(output + sizeof hash1, hash2.data(), sizeof hash2);
    burst.add({connectionId,
               static_cast<int32_t>(Event::record + ringId),
               0,
               0,
               static_cast<int32_t>(header.split),
               {static_cast<int32_t>(header.words[0]), static_cast<int32_t>(header.words[1])}},
              header.length, hashes);
  }
  if (ring.isCreditDue()) {
    std::byte body[registerBytes] = {};
    const uint64_t consumed = ring.returnCredit();
    std::memcpy(body, &consumed, sizeof consumed);
    boardWriter_.write(layout_.creditRegister(ringId), body);
    // Only the writer of the control ring waits for room. Writers of the other rings skip a peer
    // with a full ring.
    if (ringId == controlRing) needsWake_ = true;
  }
  return DisconnectReason::none;
}

DisconnectReason Link::heartbeat() {
  errorBudget_ = errorBudgetMax;
  remote_[0].publish(heartbeatMark, ++heartbeats_);
  flush();  // retries a wake-up that could not be sent
  const uint64_t peerHeartbeats = local_[0].readMark(heartbeatMark);
  missedHeartbeats_ = peerHeartbeats == peerHeartbeats_ ? missedHeartbeats_ + 1 : 0;
  peerHeartbeats_ = peerHeartbeats;
  return missedHeartbeats_ > missedHeartbeatsMax ? DisconnectReason::silence
                                                 : DisconnectReason::none;
}

}  // namespace rdma
