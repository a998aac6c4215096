// Layout of the memory that one peer writes at the other: a vote board and two rings in one region,
// the payload ring in a second one. Providers send data for the first region first, so that votes
// do not wait behind payload. All integers are little-endian.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>

namespace rdma {

static_assert(std::endian::native == std::endian::little);

enum RingId : uint32_t { proposalRing, controlRing, payloadRing, ringCount };

/** Powers of two. An orderer with many peers halves its rings, up to `halvingsMax` times. */
constexpr uint64_t fullRingBytes(uint32_t ringId) {
  return ringId == payloadRing ? 8 << 20 : 1 << 20;
}
constexpr uint32_t halvingsMax = 2;
/** Largest payload of a record. A halved ring may lack the room for it. */
constexpr uint64_t recordBytesMax(uint32_t ringId) { return fullRingBytes(ringId) / 4; }

constexpr size_t linkRegions = 2;
constexpr size_t regionOf(uint32_t ringId) { return ringId == payloadRing ? 1 : 0; }

/**
 * Marks are counters that the writer publishes: bytes written to each ring, in its region; and in
 * the first region the number of register writes, and heartbeats.
 */
constexpr unsigned registersMark = ringCount;
constexpr unsigned heartbeatMark = ringCount + 1;

constexpr uint32_t registerBytes = 48;
constexpr uint32_t registersMax = 1 << 16;
/** Length of the list of recent writes, which spares the reader a scan of the whole board. */
constexpr uint32_t recentWritesMax = 1024;

/**
 * An entry of that list; `count` is the number of earlier writes. Over a network, an entry may
 * arrive before the mark that covers it and replace an older one, so it contains the number of its
 * pass through the list.
 */
constexpr uint32_t recentEntry(uint32_t registerIndex, uint64_t count) {
  return static_cast<uint32_t>(count / recentWritesMax) << 17 | registerIndex;
}
constexpr uint32_t registerOf(uint32_t recentEntry) { return recentEntry & 0x1ffff; }
static_assert(registersMax + ringCount <= 1 << 17);

struct Register {
  std::byte body[registerBytes];
  std::byte tag[16];  // MAC of body ‖ u32 register index
};
static_assert(sizeof(Register) == 64);

struct RecordHeader {
  uint32_t length;    // of the payload, which follows and is padded to 64 bytes
  uint32_t split;     // offset of the payload's second part
  uint64_t position;  // of this header, counted in all bytes ever written to the ring
  uint32_t words[2];  // set by the sender, not interpreted here
  uint32_t zero[6];
  std::byte tag[16];  // MAC of the 48 bytes before ‖ SHA-256(part 1) ‖ SHA-256(part 2)
};
static_assert(sizeof(RecordHeader) == 64 && offsetof(RecordHeader, tag) == 48);

constexpr uint64_t recordBytes(uint64_t length) {
  return sizeof(RecordHeader) + (length + 63) / 64 * 64;
}

/**
 * Offsets for a board of `registerCount` registers. One more register for each ring follows them,
 * in which the ring's reader returns credit.
 */
struct Layout {
  uint32_t registerCount;
  uint32_t halvings = 0;

  constexpr uint64_t ringBytes(uint32_t ringId) const {
    return fullRingBytes(ringId) >> halvings;
  }
  constexpr uint32_t allRegisters() const { return registerCount + ringCount; }
  constexpr uint32_t creditRegister(uint32_t ringId) const {
    return registerCount + ringId;
  }
  constexpr uint64_t recentAt() const { return 0; }
  constexpr uint64_t registersAt() const { return recentWritesMax * sizeof(uint32_t); }
  constexpr uint64_t ringAt(uint32_t ringId) const {
    uint64_t at = (registersAt() + allRegisters() * sizeof(Register) + 4095) / 4096 * 4096;
    for (uint32_t before = 0; before < ringId; ++before) at += ringBytes(before);
    return ringId == payloadRing ? 0 : at;
  }
  /** Size of each region. */
  constexpr std::array<uint64_t, linkRegions> bytes() const {
    return {ringAt(controlRing) + ringBytes(controlRing), ringBytes(payloadRing)};
  }
};

}  // namespace rdma
