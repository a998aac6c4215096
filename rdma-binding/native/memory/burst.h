// The events of one turn and one private buffer with their bytes. JavaScript receives both in one
// call (`dispatch` in rdma-binding/index.ts).
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

namespace rdma {

struct Event {
  enum Kind : int32_t {
    accepted,
    message,
    disconnected,
    registerUpdate,
    drain,
    readComplete,
    record  // record + ring
  };

  int32_t connectionId;
  int32_t kind;
  int32_t offset = 0;  // of the bytes in the inbox; the hashes or the head of a record precede them
  int32_t length = 0;
  int32_t detail = 0;  // register: its index; record: its split; disconnected: the reason
  int32_t words[2] = {};
  int32_t zero = 0;
};
static_assert(sizeof(Event) == 32);

/** As `disconnectReasons` in interface.ts, in the same order. */
enum class DisconnectReason : int32_t {
  none,
  hangUp,
  silence,
  packetRule,
  ringRule,
  macFailure,
  creditRule,
  noise
};

/** Both arrays are owned by the caller and reused for every burst. */
class Burst {
 public:
  Burst(std::span<Event> events, std::span<std::byte> inbox)
      : events_(events), inbox_(inbox) {}

  bool hasRoom(size_t bytes) const {
    return count_ < events_.size() && bytes <= inbox_.size() - used_;
  }
  /** Where the bytes of the next event go. Check `hasRoom` first. */
  std::byte* writePosition() { return inbox_.data() + used_; }
  /** Adds an event with `length` bytes, which start `skip` bytes after `writePosition()`. */
  void add(Event event, size_t length = 0, size_t skip = 0) {
    event.offset = static_cast<int32_t>(used_ + skip);
    event.length = static_cast<int32_t>(length);
    events_[count_++] = event;
    used_ += skip + length;
  }

  size_t count() const { return count_; }
  size_t used() const { return used_; }
  void clear() { count_ = used_ = 0; }

 private:
  std::span<Event> events_;
  std::span<std::byte> inbox_;
  size_t count_ = 0;
  size_t used_ = 0;
};

}  // namespace rdma
