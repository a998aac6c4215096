// The vote board: an array of registers, each with a single writer. Only the newest value of a
// register counts: a write replaces the old value, and the reader acknowledges nothing.
#pragma once

#include <vector>

#include "layout.h"
#include "mac.h"
#include "region.h"

namespace rdma {

/** Writes this side's registers, which are in the peer's memory. */
class BoardWriter {
 public:
  BoardWriter(RemoteRegion remote, Layout layout, const Mac& mac)
      : remote_(remote), layout_(layout), mac_(mac) {}

  void write(uint32_t registerIndex, const std::byte* body);

 private:
  RemoteRegion remote_;
  Layout layout_;
  const Mac& mac_;
  uint64_t written_ = 0;
};

/** Reads the peer's registers, which are in local memory. */
class BoardReader {
 public:
  enum class ReadResult : uint8_t { unchanged, changed, invalid };
  static constexpr uint32_t none = ~uint32_t{0};

  BoardReader(LocalRegion local, Layout layout, const Mac& mac);

  /**
   * Returns the next register to read, or `none` if all writes were seen. After more than
   * `recentWritesMax` unread writes, or an invalid entry in their list, it scans the whole board.
   */
  uint32_t next();
  /**
   * Copies a register to `body` if it has a new value and a valid tag. A register that is being
   * written fails this check; `next` returns it again when the write is complete.
   */
  ReadResult read(uint32_t registerIndex, std::byte* body);
  bool hasUnread() const;

 private:
  LocalRegion local_;
  Layout layout_;
  const Mac& mac_;
  std::vector<Register> accepted_;  // the registers as last accepted
  uint64_t seenWrites_ = 0;         // number of the peer's writes that were processed
  uint32_t nextScanned_;            // next register of a scan in progress, or `allRegisters`
};

}  // namespace rdma
