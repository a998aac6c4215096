// The loops of the ledger's index. `ledger/store/index-operations.ts` specifies them.
#pragma once

#include <array>
#include <vector>

#include "../../rdma-binding/native/addon/binding.h"
#include "../bytes.h"

namespace bulk::storage {

using addon::Call;
using Words = std::span<uint32_t>;

constexpr size_t filterBlockWords = 8;
constexpr int offsetBits = 23;
using FilterBlock = std::array<uint32_t, filterBlockWords>;

/// The entry of a transaction in the first block of a run.
inline uint64_t entryOf(const uint8_t* envelopeId) {
  return uint64_t{__builtin_bswap32(wordAt(envelopeId))} << 32 | uint64_t{envelopeId[4]} << 24;
}

/// The first word of the entry's block. A product above 2^53 must be rounded as JavaScript does.
inline size_t blockOf(uint64_t entry, size_t words) {
  const size_t blocks = words / filterBlockWords;
  if (blocks <= 1 << 21) return filterBlockWords * ((entry >> 32) * blocks >> 32);
  const double block = static_cast<double>(entry >> 32) * static_cast<double>(blocks) / 0x1p32;
  return filterBlockWords * std::min(static_cast<size_t>(block), blocks - 1);
}

/// The bit that an entry has in each word of its block.
inline FilterBlock bitsOf(uint64_t entry) {
  const uint32_t low = static_cast<uint32_t>(entry) >> offsetBits;
  const uint32_t key = (static_cast<uint32_t>(entry >> 32) ^ low * 0x2c1b3c6d) * 0x297a2d39;
  FilterBlock bits = {0x9e3779b1, 0x7feb352d, 0x846ca68b, 0xc2b2ae35,
                      0x27d4eb2f, 0x165667b1, 0xd3a2646d, 0xfd7046c5};
  for (uint32_t& word : bits) word = uint32_t{1} << ((key ^ key >> 15) * word >> 27);
  return bits;
}

/// Entries of the index, which JavaScript has as pairs of words.
struct Entries {
  std::span<uint64_t> all;
};

inline Entries read(Call& call, addon::As<Entries>) {
  const auto words = call.next<Words>();
  const bool isAligned = reinterpret_cast<uintptr_t>(words.data()) % 8 == 0;
  call.require(isAligned && words.size() % 2 == 0, "whole, aligned entries expected");
  return {{reinterpret_cast<uint64_t*>(words.data()), words.size() / 2}};
}

inline bool requireFilter(Call& call, Words words) {
  const bool isFilter = !words.empty() && words.size() % filterBlockWords == 0;
  return call.require(isFilter, "a filter has whole blocks");
}

/// Writes one entry for each `stride` bytes of `envelopeIds`.
inline void writeEntries(Call& call, Bytes envelopeIds, uint32_t stride, uint32_t blockOffset,
                         Entries into) {
  const bool fits = stride >= 5 && envelopeIds.size() == into.all.size() * stride;
  if (!call.require(fits, "one entry for each envelope ID expected")) return;
  for (size_t i = 0; i < into.all.size(); i++)
    into.all[i] = entryOf(&envelopeIds[i * stride]) | blockOffset;
}

inline void sortEntries(Entries entries) { std::sort(entries.all.begin(), entries.all.end()); }

inline void addToFilter(Call& call, Words filter, Entries entries) {
  if (!requireFilter(call, filter)) return;
  for (const uint64_t entry : entries.all) {
    const bool isHeaderHash = entry >> offsetBits & 1;
    if (isHeaderHash) continue;
    uint32_t* const block = &filter[blockOf(entry, filter.size())];
    const FilterBlock bits = bitsOf(entry);
    for (size_t word = 0; word < filterBlockWords; word++) block[word] |= bits[word];
  }
}

/// Further arguments: the parts, each with consecutive entries of a run. `shifts` has the numbers by
/// which their block offsets grow in the merged run. Sorting the parts again is faster than
/// comparing their first entries with each other.
inline void mergeEntries(Call& call, Entries into, Words filter, Words shifts) {
  requireFilter(call, filter);
  std::vector<std::pair<Entries, uint32_t>> parts;
  size_t count = 0;
  for (const uint32_t shift : shifts) {
    const Entries part = call.next<Entries>();
    parts.emplace_back(part, shift);
    count += part.all.size();
  }
  call.require(count == into.all.size(), "room for exactly the entries of all parts expected");
  if (!call.good()) return;
  uint64_t* next = into.all.data();
  for (const auto& [part, shift] : parts) {
    for (const uint64_t entry : part.all) *next++ = entry + shift;
  }
  sortEntries(into);
  addToFilter(call, filter, into);
}

/// Sets `maybe[i]` to 1 if a filter may contain envelope ID i, and leaves the others as they are.
/// Further arguments: the filters.
inline void searchFilters(Call& call, Bytes envelopeIds, std::span<uint8_t> maybe) {
  call.require(envelopeIds.size() / envelopeIdBytes >= maybe.size(), "too few envelope IDs");
  std::vector<Words> filters;
  while (call.hasMore()) {
    const Words filter = call.next<Words>();
    if (requireFilter(call, filter)) filters.push_back(filter);
  }
  if (!call.good()) return;
  for (size_t row = 0; row < maybe.size(); row++) {
    const uint64_t entry = entryOf(&envelopeIds[row * envelopeIdBytes]);
    const FilterBlock bits = bitsOf(entry);
    for (const Words filter : filters) {
      const uint32_t* const block = &filter[blockOf(entry, filter.size())];
      uint32_t missing = 0;
      for (size_t word = 0; word < filterBlockWords; word++) missing |= ~block[word] & bits[word];
      if (missing == 0) maybe[row] = 1;
    }
  }
}

}  // namespace bulk::storage
