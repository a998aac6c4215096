#include "mirror.h"

#include <algorithm>
#include <cstring>

namespace rdma {

bool Mirror::open(uint64_t bytes) {
  const uint64_t cells = (bytes + cellBytes - 1) / cellBytes;
  if (memory_ || bytes == 0 || cells >= end - snapshotsMax) return false;
  memory_ = Pages(bytes);
  nodes_ = Pages((cells + snapshotsMax + 1) * sizeof(uint32_t));
  if (!memory_ || !nodes_) return false;
  bytes_ = bytes;
  cells_ = static_cast<uint32_t>(cells);
  next_ = reinterpret_cast<uint32_t*>(nodes_.get());
  return true;
}

bool Mirror::write(uint64_t offset, std::span<const std::byte> bytes) {
  if (bytes.empty() || bytes.size() > bytes_ || offset > bytes_ - bytes.size()) return false;
  if (hasNewMarks_ && bytes.size() >= largeWriteBytes) appendMarks();
  std::memcpy(memory_.get() + offset, bytes.data(), bytes.size());
  const auto last = static_cast<uint32_t>((offset + bytes.size() - 1) / cellBytes) + 1;
  for (auto cell = static_cast<uint32_t>(offset / cellBytes) + 1; cell <= last; ++cell) {
    if (next_[cell] != 0) continue;
    append(cell);
    ++cellsSinceSnapshot_;
  }
  return true;
}

void Mirror::publish(unsigned mark, uint64_t value) {
  marks_[mark] = value;
  hasNewMarks_ = true;
  if (cellsSinceSnapshot_ >= cellsPerSnapshot) appendMarks();
}

void Mirror::appendMarks() {
  if (snapshotsAppended_ - snapshotsTaken_ == snapshotsMax) return;
  const auto snapshot = static_cast<uint32_t>(snapshotsAppended_++ % snapshotsMax);
  snapshots_[snapshot] = marks_;
  append(cells_ + 1 + snapshot);
  cellsSinceSnapshot_ = 0;
  hasNewMarks_ = false;
}

Mirror::Piece Mirror::next(size_t bytesMax) {
  if (first_ == end) {
    cellsSinceSnapshot_ = 0;
    if (!std::exchange(hasNewMarks_, false)) return {};
    return {Piece::marks, 0, 0, marks_};
  }
  if (first_ > cells_) {
    const uint32_t snapshot = take() - cells_ - 1;
    ++snapshotsTaken_;
    return {Piece::marks, 0, 0, snapshots_[snapshot]};
  }
  const uint32_t first = take();
  size_t length = cellBytes;
  for (uint32_t cell = first + 1;
       cell == first_ && cell <= cells_ && length + cellBytes <= bytesMax; ++cell) {
    take();
    length += cellBytes;
  }
  const uint64_t offset = uint64_t{first - 1} * cellBytes;
  return {Piece::bytes, offset, std::min<size_t>(length, bytes_ - offset), {}};
}

void Mirror::append(uint32_t node) {
  next_[node] = end;
  (first_ == end ? first_ : next_[last_]) = node;
  last_ = node;
}

uint32_t Mirror::take() {
  const uint32_t node = first_;
  first_ = std::exchange(next_[node], 0);
  return node;
}

}  // namespace rdma
