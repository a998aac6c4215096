// Fuzzes the code that reads memory which a peer can write. The peer writes through a link of its
// own. libFuzzer overwrites that data and moves the marks, while this side reads and answers turn
// by turn; all MAC checks pass. The input is a sequence of `Step`s.
#include <cstdlib>

#include "../../rdma-binding/native/memory/link.h"
#include "loopback-endpoint.h"

using namespace rdma;

namespace {

constexpr Layout layout{8};
constexpr uint64_t payloadKey = layout.bytes()[0];
constexpr size_t regionsBytes = payloadKey + layout.bytes()[1];
constexpr size_t inboxBytes = 4 << 20;  // as rdma-binding/index.ts has it

struct Step {
  uint8_t action;  // what the peer does
  uint8_t count;   // of the bytes that follow
  uint16_t at;
  uint32_t value;
};

/** The memory of one side. Writes go to the memory of the other side. */
struct Side final : LoopbackEndpoint {
  using LoopbackEndpoint::LoopbackEndpoint;
  Code write(uint64_t key, uint64_t offset, std::span<const std::byte> bytes) noexcept override {
    return other->put(key + offset, bytes);
  }
  Code publish(uint64_t, unsigned mark, uint64_t value) noexcept override {
    return other->LoopbackEndpoint::publish(0, mark, value);
  }

  Code put(uint64_t at, std::span<const std::byte> bytes) noexcept {
    writes.emplace_back(at, bytes.size());
    return LoopbackEndpoint::write(0, at, bytes);
  }
  /** Overwrites one of the last writes to this memory. */
  void corrupt(const Step& step, std::span<const std::byte> bytes) noexcept {
    if (writes.size() < 4) return;
    const uint64_t at = writes[writes.size() - 1 - step.action % 4].first + step.at % 16 * sizeof(uint32_t);
    put(at, bytes.first(std::min(bytes.size(), regionsBytes - at)));
  }
  void clear() noexcept {
    for (const auto& [at, count] : writes) std::memset(region().memory + at, 0, count);
    writes.clear();
    for (unsigned mark = 0; mark < marksMax; ++mark) LoopbackEndpoint::publish(0, mark, 0);
  }

  Side* other = nullptr;
  std::vector<std::pair<uint64_t, size_t>> writes;
};

void require(bool holds) {
  if (!holds) std::abort();
}

void check(const Burst& burst, std::span<const Event> events) {
  require(burst.count() <= events.size() && burst.used() <= inboxBytes);
  for (const Event& event : events.first(burst.count())) {
    const auto [offset, length] = std::pair(event.offset, event.length);
    require(offset >= 0 && length >= 0 && static_cast<size_t>(offset) + length <= burst.used());
    if (event.kind == Event::registerUpdate) require(event.detail < static_cast<int32_t>(layout.registerCount));
    if (event.kind >= Event::record) require(event.detail >= 0 && event.detail <= length);
  }
}

/**
 * Writes a register, which may be one of credit, or a record, or as many of the largest records as
 * the ring holds.
 */
void sendRandom(Link& link, const Step& step) {
  static constexpr std::array<std::byte, recordBytesMax(payloadRing)> bytes{};
  const uint32_t ringId = step.action % 4;
  if (ringId == ringCount) {
    std::array<std::byte, registerBytes> body{};
    std::memcpy(body.data(), &step.value, sizeof step.value);
    return link.writeRegister(step.at % layout.allRegisters(), body.data());
  }
  const bool isFlood = step.at % 32 == 1;
  const auto length = static_cast<uint32_t>(isFlood ? recordBytesMax(ringId) : step.value % 1024);
  const RecordContent content{Bytes(bytes).first(length), step.at % (length + 1), {}, {}, {}};
  while (link.pushRecord(ringId, content) && isFlood) continue;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static Side ownSide(regionsBytes), peerSide(regionsBytes);
  static std::vector<std::byte> inbox(inboxBytes), peerInbox(inboxBytes);
  static std::array<Event, 256> events, peerEvents;
  ownSide.other = &peerSide;
  peerSide.other = &ownSide;
  const std::array<std::byte, macKeysBytes> key{};
  const auto linkOf = [&](Side& side) {
    return Link(side, {side.region(), side.region(payloadKey)}, {0, payloadKey}, layout, makeLinkKeys(key, key));
  };
  Link link = linkOf(ownSide);
  Link peerLink = linkOf(peerSide);
  Burst burst(events, inbox);
  DisconnectReason reason = DisconnectReason::none;
  for (Step step; reason == DisconnectReason::none && size >= sizeof step;) {
    std::memcpy(&step, data, sizeof step);
    data += sizeof step;
    size -= sizeof step;
    const size_t count = std::min<size_t>(step.count % 16, size);
    if (step.action < 64) {
      ownSide.corrupt(step, {reinterpret_cast<const std::byte*>(data), count});
    } else if (step.action < 96) {
      const unsigned mark = step.action % marksMax;
      ownSide.LoopbackEndpoint::publish(0, mark, ownSide.readMark({}, mark) + step.value);
    } else if (step.action < 224) {
      sendRandom(step.action < 160 ? peerLink : link, step);
    } else {
      Burst peerBurst(peerEvents, peerInbox);
      peerLink.readUrgent(0, true, peerBurst);
      peerLink.readPayload(0, peerBurst);
    }
    data += count;
    size -= count;
    if (step.at >> 15 != 0) continue;  // the peer continues before this side reads
    if (link.hasUnread()) reason = link.readUrgent(0, step.action % 2 == 0, burst);
    if (reason == DisconnectReason::none) reason = link.readPayload(0, burst);
    if (reason == DisconnectReason::none && step.count == 0) reason = link.heartbeat();
    check(burst, events);
    // Sometimes keep the burst, as if other peers had filled it.
    if (step.at % 4 != 0) burst.clear();
  }
  ownSide.clear();
  peerSide.clear();
  return 0;
}
