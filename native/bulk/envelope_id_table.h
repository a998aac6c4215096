// A bounded hash table of 32-byte envelope IDs and their places: `EnvelopeIdTable` of bulk.ts.
//
// IDs are in a dense array. A second array of at least twice as many slots, with open addressing,
// has a 32-bit hash and the index of each ID. So a look-up of an absent ID, the common case, reads
// one cache line, and moving slots on removal reads no ID.
//
// Clients choose nonces and thereby IDs. A secret seed for each table prevents them from filling
// one slot. It affects only the positions in the table, never the results.
#pragma once

#include <algorithm>
#include <memory>

#include "../bytes.h"

namespace bulk {

struct Place {
  uint32_t high;
  uint32_t low;
};

class EnvelopeIdTable {
 public:
  /// The most whose slots a 32-bit number can count. The channel settings allow far less.
  static constexpr uint32_t capacityMax = 1u << 30;

  /// To be called once, before all else. False if memory or randomness is not available.
  /// `capacity` is 1 … capacityMax.
  [[nodiscard]] bool open(uint32_t capacity);

  uint32_t size() const { return size_; }
  uint32_t capacity() const { return capacity_; }
  /// Reserved memory. The system maps each page on first use.
  int64_t bytes() const { return capacity_ * sizeof(Entry) + (size_t{mask_} + 1) * sizeof(Slot); }

  /// Null if the table does not contain the ID. The pointer is valid until the next change.
  const Place* find(const uint8_t* envelopeId) const;
  uint32_t has(Bytes envelopeIds, uint8_t* found) const;
  /// Adds row i with the place (first.high, first.low + i). Returns false, and adds none, if the
  /// rows exceed the capacity.
  [[nodiscard]] bool add(Bytes envelopeIds, Place first, uint32_t* added);
  void remove(Bytes envelopeIds);

  enum class Inserted { added, present, full };

  /// Calls `visit(envelopeId, hash)` for each row in order. Stops if `visit` returns false.
  template <typename Visit>
  void forEach(Bytes envelopeIds, Visit visit) const {
    for (size_t row = 0; row < envelopeIds.size() / envelopeIdBytes; row++) {
      const uint8_t* envelopeId = envelopeIds.data() + row * envelopeIdBytes;
      if (!visit(envelopeId, hash(envelopeId))) return;
    }
  }
  /// Inserts one row, with the hash that `forEach` passed.
  [[nodiscard]] Inserted insert(const uint8_t* envelopeId, uint32_t hash, Place place);

 private:
  struct Entry {
    uint8_t envelopeId[envelopeIdBytes];
    Place place;  // in a free entry, `low` is the next free entry
  };
  struct Slot {
    uint32_t hash;
    uint32_t entry;  // index + 1; 0 = the slot is empty
  };
  struct Unmap {
    size_t bytes;
    void operator()(void* memory) const;
  };
  /// Zeros, in pages that use no memory before they are written. `calloc` would write all of them.
  template <typename Item>
  static std::unique_ptr<Item[], Unmap> map(size_t count);

  uint32_t hash(const uint8_t* envelopeId) const;
  /// The slot of this ID, or the empty slot at which the search for it ends.
  uint32_t slotOf(const uint8_t* envelopeId, uint32_t hash) const;
  void erase(uint32_t slot);

  uint32_t capacity_ = 0;
  uint32_t size_ = 0;
  uint32_t mask_ = 0;     // slots − 1
  uint32_t touched_ = 0;  // number of entries that were ever used
  // Index + 1 of the ends of the queue of free entries below `touched_`. IDs mostly leave in the
  // order of their arrival, so that a queue keeps consecutive IDs together, and a stack would not.
  uint32_t firstFree_ = 0;
  uint32_t lastFree_ = 0;
  uint64_t seed_[2] = {};
  std::unique_ptr<Entry[], Unmap> entries_;
  std::unique_ptr<Slot[], Unmap> slots_;
};

}  // namespace bulk
