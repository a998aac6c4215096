#include "board.h"

#include <algorithm>

namespace rdma {

namespace {

/** The bytes that a register's tag covers. */
struct MacInput {
  std::byte body[registerBytes];
  uint32_t registerIndex;
};
static_assert(sizeof(MacInput) == registerBytes + 4);

MacInput macInputOf(const std::byte* body, uint32_t registerIndex) {
  MacInput content;
  std::memcpy(content.body, body, registerBytes);
  content.registerIndex = registerIndex;
  return content;
}

}  // namespace

void BoardWriter::write(uint32_t registerIndex, const std::byte* body) {
  Register out;
  std::memcpy(out.body, body, registerBytes);
  std::ranges::copy(mac_.tag(asBytes(macInputOf(body, registerIndex))), out.tag);
  remote_.write(layout_.registersAt() + registerIndex * sizeof(Register), &out, sizeof out);
  const uint32_t entry = recentEntry(registerIndex, written_);
  remote_.write(layout_.recentAt() + written_ % recentWritesMax * sizeof entry, &entry,
                sizeof entry);
  remote_.publish(registersMark, ++written_);
}

BoardReader::BoardReader(LocalRegion local, Layout layout, const Mac& mac)
    : local_(local),
      layout_(layout),
      mac_(mac),
      accepted_(layout.allRegisters()),
      nextScanned_(layout.allRegisters()) {}

bool BoardReader::hasUnread() const {
  return nextScanned_ < layout_.allRegisters() || local_.readMark(registersMark) != seenWrites_;
}

uint32_t BoardReader::next() {
  if (nextScanned_ < layout_.allRegisters()) return nextScanned_++;
  const uint64_t written = local_.readMark(registersMark);
  if (written == seenWrites_) return none;
  uint32_t entry;
  local_.copy(layout_.recentAt() + seenWrites_ % recentWritesMax * sizeof entry, &entry,
              sizeof entry);
  const uint32_t registerIndex = registerOf(entry);
  // The writer may have overwritten this entry while it was copied. The entry is valid only if the
  // writer was still less than one pass through the list ahead afterwards.
  __atomic_thread_fence(__ATOMIC_ACQUIRE);
  const bool isInTime = local_.readMark(registersMark) - seenWrites_ < recentWritesMax;
  if (isInTime && entry == recentEntry(registerIndex, seenWrites_) &&
      registerIndex < layout_.allRegisters()) {
    ++seenWrites_;
    return registerIndex;
  }
  seenWrites_ = written;
  nextScanned_ = 0;
  return nextScanned_++;
}

BoardReader::ReadResult BoardReader::read(uint32_t registerIndex, std::byte* body) {
  Register copy;
  local_.copy(layout_.registersAt() + registerIndex * sizeof(Register), &copy, sizeof copy);
  if (std::memcmp(&copy, &accepted_[registerIndex], sizeof copy) == 0) return ReadResult::unchanged;
  const MacInput content = macInputOf(copy.body, registerIndex);
  if (!mac_.verify(asBytes(content), copy.tag)) return ReadResult::invalid;
  accepted_[registerIndex] = copy;
  std::memcpy(body, copy.body, registerBytes);
  return ReadResult::changed;
}

}  // namespace rdma
