#include "envelope_id_table.h"

#include <sys/mman.h>
#include <unistd.h>

#include <bit>
#include <vector>

namespace bulk {

void EnvelopeIdTable::Unmap::operator()(void* memory) const { munmap(memory, bytes); }

template <typename Item>
std::unique_ptr<Item[], EnvelopeIdTable::Unmap> EnvelopeIdTable::map(size_t count) {
  const size_t bytes = count * sizeof(Item);
  void* memory = mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  return {memory == MAP_FAILED ? nullptr : static_cast<Item*>(memory), Unmap{bytes}};
}

bool EnvelopeIdTable::open(uint32_t capacity) {
  const uint32_t slots = std::bit_ceil(capacity * 2);  // at most half full: short probe sequences
  capacity_ = capacity;
  mask_ = slots - 1;
  entries_ = map<Entry>(capacity);
  slots_ = map<Slot>(slots);
  return entries_ && slots_ && getentropy(seed_, sizeof seed_) == 0;
}

// One wide multiplication is enough: IDs are SHA-256 values, so 16 of their bytes distinguish them.
uint32_t EnvelopeIdTable::hash(const uint8_t* envelopeId) const {
  uint64_t words[2];
  std::memcpy(words, envelopeId, sizeof words);
  const auto product =
      static_cast<unsigned __int128>(words[0] ^ seed_[0]) * (words[1] ^ seed_[1]);
  const uint64_t folded = static_cast<uint64_t>(product) ^ static_cast<uint64_t>(product >> 64);
  return static_cast<uint32_t>(folded ^ folded >> 32);
}

uint32_t EnvelopeIdTable::slotOf(const uint8_t* envelopeId, uint32_t hash) const {
  for (uint32_t at = hash & mask_;; at = (at + 1) & mask_) {
    const Slot& slot = slots_[at];
    if (slot.entry == 0) return at;
    if (slot.hash == hash &&
        std::memcmp(entries_[slot.entry - 1].envelopeId, envelopeId, envelopeIdBytes) == 0) {
      return at;
    }
  }
}

const Place* EnvelopeIdTable::find(const uint8_t* envelopeId) const {
  const uint32_t entry = slots_[slotOf(envelopeId, hash(envelopeId))].entry;
  return entry == 0 ? nullptr : &entries_[entry - 1].place;
}

uint32_t EnvelopeIdTable::has(Bytes envelopeIds, uint8_t* found) const {
  uint32_t present = 0;
  forEach(envelopeIds, [&](const uint8_t* envelopeId, uint32_t hash) {
    const bool isPresent = slots_[slotOf(envelopeId, hash)].entry != 0;
    present += isPresent;
    *found++ = isPresent;
    return true;
  });
  return present;
}

EnvelopeIdTable::Inserted EnvelopeIdTable::insert(const uint8_t* envelopeId, uint32_t hash,
                                                  Place place) {
  Slot& slot = slots_[slotOf(envelopeId, hash)];
  if (slot.entry != 0) return Inserted::present;
  if (size_ == capacity_) return Inserted::full;
  const uint32_t entry = firstFree_ != 0 ? firstFree_ : ++touched_;
  Entry& into = entries_[entry - 1];
  if (firstFree_ != 0) firstFree_ = into.place.low;
  std::memcpy(into.envelopeId, envelopeId, envelopeIdBytes);
  into.place = place;
  slot = {hash, entry};
  size_++;
  return Inserted::added;
}

bool EnvelopeIdTable::add(Bytes envelopeIds, Place first, uint32_t* added) {
  const size_t rows = envelopeIds.size() / envelopeIdBytes;
  const uint32_t before = size_;
  const bool mayOverflow = rows > capacity_ - size_;
  std::vector<const uint8_t*> undo;  // used only if the rows may exceed the capacity
  Place place = first;
  bool fits = true;
  forEach(envelopeIds, [&](const uint8_t* envelopeId, uint32_t hash) {
    const Inserted inserted = insert(envelopeId, hash, place);
    place.low++;
    fits = inserted != Inserted::full;
    if (mayOverflow && inserted == Inserted::added) undo.push_back(envelopeId);
    return fits;
  });
  if (!fits) {
    for (const uint8_t* envelopeId : undo) remove({envelopeId, envelopeIdBytes});
  }
  *added = size_ - before;
  return fits;
}

void EnvelopeIdTable::remove(Bytes envelopeIds) {
  forEach(envelopeIds, [&](const uint8_t* envelopeId, uint32_t hash) {
    const uint32_t slot = slotOf(envelopeId, hash);
    if (slots_[slot].entry != 0) erase(slot);
    return true;
  });
}

// Closes the gap by moving entries that a search would no longer reach across it. So no tombstones
// are needed.
void EnvelopeIdTable::erase(uint32_t gap) {
  const uint32_t entry = slots_[gap].entry;
  entries_[entry - 1].place.low = 0;
  (firstFree_ == 0 ? firstFree_ : entries_[lastFree_ - 1].place.low) = entry;
  lastFree_ = entry;
  size_--;
  for (uint32_t at = (gap + 1) & mask_; slots_[at].entry != 0; at = (at + 1) & mask_) {
    const uint32_t home = slots_[at].hash & mask_;
    if (((at - home) & mask_) < ((at - gap) & mask_)) continue;
    slots_[gap] = slots_[at];
    gap = at;
  }
  slots_[gap] = {};
}

}  // namespace bulk
