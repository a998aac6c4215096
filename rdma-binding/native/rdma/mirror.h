// A local copy of a region of the peer, for providers that send writes over a network. A write
// changes the copy at once, and is sent when the connection accepts it. Bytes that are written
// again before that are sent once, with their newest values. Thus nothing queues: a slow peer costs
// the memory of one region and no more.
#pragma once

#include <array>
#include <span>

#include "pages.h"
#include "provider.h"

namespace rdma {

/** The values of all marks of one region. */
using Marks = std::array<uint64_t, marksMax>;

class Mirror {
 public:
  /**
   * The unit of change tracking. It is the size of a register, which is therefore never sent in
   * parts.
   */
  static constexpr size_t cellBytes = 64;

  /** Allocates the copy, all zeroes. To be called once. Returns false if memory is short. */
  bool open(uint64_t bytes);
  /** Returns false and changes nothing if the range is not inside the region. */
  bool write(uint64_t offset, std::span<const std::byte> bytes);
  void publish(unsigned mark, uint64_t value);

  /** The next data to send. Pieces must be sent in the order in which `next` returns them. */
  struct Piece {
    enum Kind : uint8_t { nothing, bytes, marks } kind = nothing;
    uint64_t offset = 0;  // bytes: their place in `memory()`
    size_t length = 0;
    Marks values{};  // marks: valid once all earlier pieces have arrived
  };
  /**
   * Removes and returns the next piece, of at most `bytesMax` bytes. `bytesMax` is at least
   * `cellBytes`.
   */
  Piece next(size_t bytesMax);
  bool isEmpty() const { return first_ == end && !hasNewMarks_; }

  /** The copy. Its address does not change. */
  std::span<std::byte> memory() const { return {memory_.get(), bytes_}; }

 private:
  // A linked list of all unsent changes, in the order in which they are sent. Nodes 1 to `cells_`
  // are cells; the nodes after them are snapshots of the marks. `next_[node]` is 0 if the node is
  // not in the list.
  static constexpr uint32_t end = ~uint32_t{0};
  static constexpr uint32_t snapshotsMax = 32;
  /**
   * Marks are sent at the end of the list, and after this many cells in a long one, so that the
   * reader can begin.
   */
  static constexpr uint32_t cellsPerSnapshot = (256 << 10) / cellBytes;
  /** They are also sent before a write of this size, which takes a while on a narrow link. */
  static constexpr size_t largeWriteBytes = 16 << 10;

  void appendMarks();
  void append(uint32_t node);
  uint32_t take();

  Pages memory_;
  Pages nodes_;  // holds `next_`
  uint64_t bytes_ = 0;
  uint32_t* next_ = nullptr;
  uint32_t cells_ = 0;
  uint32_t first_ = end;
  uint32_t last_ = end;
  uint32_t cellsSinceSnapshot_ = 0;  // cells appended since the last snapshot
  Marks marks_{};
  bool hasNewMarks_ = false;  // marks changed since the last snapshot
  std::array<Marks, snapshotsMax> snapshots_;
  uint64_t snapshotsAppended_ = 0;  // snapshots appended and taken, in total
  uint64_t snapshotsTaken_ = 0;
};

}  // namespace rdma
