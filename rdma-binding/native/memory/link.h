// The link between two authenticated peers: each writes a vote board and three rings in the other's
// memory. What the peer wrote is copied into a burst once its MAC is verified.
// Registers and records are opaque here.
#pragma once

#include "board.h"
#include "burst.h"
#include "link-keys.h"
#include "ring.h"

namespace rdma {

class Link {
 public:
  /**
   * `localRegions` were granted to the peer, and `remoteKeys` name those that the peer granted. All
   * have the sizes `layout.bytes()`.
   */
  Link(Endpoint& endpoint, const std::array<Region, linkRegions>& localRegions,
       const std::array<uint64_t, linkRegions>& remoteKeys, Layout layout, LinkKeysPtr keys);

  uint32_t registerCount() const { return layout_.registerCount; }
  void writeRegister(uint32_t registerIndex, const std::byte* body);
  /**
   * Returns false if the ring is full. For the control ring, a `drain` event follows when it has
   * room again.
   */
  bool pushRecord(uint32_t ringId, const RecordContent& content);
  /** While payload is held, its records are sent, but the peer does not read them. */
  void holdPayload(bool isHeld);
  /** True if payload waits for the connection. A `drain` event then follows when it is sent. */
  bool hasUnsentPayload();
  /** Wakes the peer if anything was written since the last flush. */
  void flush();

  bool hasUnread() const;
  uint64_t unreadPayloadBytes() const { return ringReaders_[payloadRing].unreadBytes(); }
  /**
   * Copies changed registers and the records of the two small rings into the burst, up to this
   * peer's share of a turn. `isWoken`: true if the peer sent a wake-up.
   */
  DisconnectReason readUrgent(int32_t connectionId, bool isWoken, Burst& burst);
  /** The same for payload, which takes a thousand times as long. */
  DisconnectReason readPayload(int32_t connectionId, Burst& burst);
  /**
   * Sends a heartbeat and checks that the peer sends them, too. Both sides must call it at the same
   * interval.
   */
  DisconnectReason heartbeat();

 private:
  RingWriter makeRingWriter(uint32_t ringId) const {
    return {remote_[regionOf(ringId)], layout_, ringId, keys_->sending.rings[ringId]};
  }
  RingReader makeRingReader(uint32_t ringId) const {
    return {local_[regionOf(ringId)], layout_, ringId, keys_->receiving.rings[ringId]};
  }
  bool isPayloadDrained() const {
    return awaitsPayloadDrain_ && !endpoint_.hasUnsent(remote_[regionOf(payloadRing)].key);
  }
  DisconnectReason readBoard(int32_t connectionId, Burst& burst);
  DisconnectReason readRing(int32_t connectionId, uint32_t ringId, Burst& burst);

  Endpoint& endpoint_;
  std::array<RemoteRegion, linkRegions> remote_;
  std::array<LocalRegion, linkRegions> local_;
  Layout layout_;
  LinkKeysPtr keys_;
  BoardWriter boardWriter_;
  BoardReader boardReader_;
  std::array<RingWriter, ringCount> ringWriters_;
  std::array<RingReader, ringCount> ringReaders_;
  bool needsWake_ = false;          // since the last flush
  bool awaitsDrain_ = false;        // a record did not fit into the control ring
  bool awaitsPayloadDrain_ = false;
  bool isPayloadHeld_ = false;
  bool hasHeldRecords_ = false;
  bool expectsLateWakeUp_ = false;  // data was read before its wake-up arrived
  int errorBudget_;                 // invalid registers and wake-ups without data still tolerated
  uint64_t heartbeats_ = 0;
  uint64_t peerHeartbeats_ = 0;
  int missedHeartbeats_ = 0;
};

}  // namespace rdma
