#include "index.h"

#include <algorithm>
#include <bit>
#include <numeric>
#include <vector>

namespace bulk {
namespace {

constexpr int offsetBits = 23;
/// Prefetch distance, in keys. Filters are larger than the processor's caches.
constexpr size_t keysAhead = 16;

/// The entry of a transaction in the first block of a run.
uint64_t entryOf(const uint8_t* envelopeId) {
  return uint64_t{__builtin_bswap32(wordAt(envelopeId))} << 32 | uint64_t{envelopeId[4]} << 24;
}

/// The first word of the entry's block. A product above 2^53 must be rounded as JavaScript does.
inline size_t blockOf(uint64_t entry, size_t words) {
  const size_t blocks = words / filterBlockWords;
  if (blocks <= 1 << 21) return filterBlockWords * ((entry >> 32) * blocks >> 32);
  const double block = static_cast<double>(entry >> 32) * static_cast<double>(blocks) / 0x1p32;
  return filterBlockWords * std::min(static_cast<size_t>(block), blocks - 1);
}

uint32_t mix(uint64_t entry) {
  const uint32_t low = static_cast<uint32_t>(entry) >> offsetBits;
  const uint32_t key = (static_cast<uint32_t>(entry >> 32) ^ low * 0x2c1b3c6d) * 0x297a2d39;
  return key ^ key >> 15;
}

/// The words of a block, on which the compiler uses vector instructions.
using Block [[gnu::vector_size(4 * filterBlockWords)]] = uint32_t;

/// Sets the bit of the key in each word. Passing a vector by value would depend on the instruction set.
[[gnu::always_inline]] inline void writeBits(uint32_t key, Block& bits) {
  constexpr Block factors = {0x9e3779b1, 0x7feb352d, 0x846ca68b, 0xc2b2ae35,
                             0x27d4eb2f, 0x165667b1, 0xd3a2646d, 0xfd7046c5};
  bits = (Block{} + 1) << (key * factors >> 27);
}

/// One filter at a time: the processor then has only the pages of that filter to translate.
[[gnu::always_inline]] inline void search(std::span<const Filter> filters, Bytes envelopeIds,
                                          uint8_t* maybe) {
  std::vector<uint64_t> entries(envelopeIds.size() / envelopeIdBytes);
  writeEntries(envelopeIds, envelopeIdBytes, 0, entries);
  for (const Filter filter : filters) {
    for (size_t i = 0; i < entries.size(); i++) {
      if (i + keysAhead < entries.size()) {
        __builtin_prefetch(&filter[blockOf(entries[i + keysAhead], filter.size())]);
      }
      Block bits, block;
      writeBits(mix(entries[i]), bits);
      std::memcpy(&block, &filter[blockOf(entries[i], filter.size())], sizeof block);
      using Pairs [[gnu::vector_size(sizeof block)]] = uint64_t;
      const auto missing = reinterpret_cast<Pairs>(~block & bits);
      if ((missing[0] | missing[1] | missing[2] | missing[3]) == 0) maybe[i] = 1;
    }
  }
}

[[gnu::always_inline]] inline void add(std::span<uint32_t> filter,
                                       std::span<const uint64_t> entries) {
  for (size_t i = 0; i < entries.size(); i++) {
    if (i + keysAhead < entries.size()) {
      __builtin_prefetch(&filter[blockOf(entries[i + keysAhead], filter.size())]);
    }
    const bool isHeaderHash = entries[i] >> offsetBits & 1;
    if (isHeaderHash) continue;
    uint32_t* const words = &filter[blockOf(entries[i], filter.size())];
    Block bits, block;
    writeBits(mix(entries[i]), bits);
    std::memcpy(&block, words, sizeof block);
    block |= bits;
    std::memcpy(words, &block, sizeof block);
  }
}

#ifdef __x86_64__
[[gnu::target("avx2")]] void addWithAvx2(std::span<uint32_t> filter,
                                         std::span<const uint64_t> entries) {
  add(filter, entries);
}

[[gnu::target("avx2")]] void searchWithAvx2(std::span<const Filter> filters, Bytes envelopeIds,
                                            uint8_t* maybe) {
  search(filters, envelopeIds, maybe);
}
#endif

}  // namespace

void writeEntries(Bytes envelopeIds, size_t stride, uint32_t blockOffset,
                  std::span<uint64_t> into) {
  for (size_t i = 0; i < into.size(); i++) into[i] = entryOf(&envelopeIds[i * stride]) | blockOffset;
}

// Hashes are spread evenly, so one pass into as many buckets as entries nearly sorts them. Clients can
// choose IDs that share a bucket; these take the usual time.
void sortEntries(std::span<uint64_t> entries) {
  if (entries.size() < 2) return;
  const auto extremes = std::minmax_element(entries.begin(), entries.end());
  const uint64_t least = *extremes.first, greatest = *extremes.second;
  const int bits = static_cast<int>(std::bit_width(entries.size()));
  const int shift = std::max(0, static_cast<int>(std::bit_width(greatest - least)) - bits);
  std::vector<uint32_t> ends((size_t{1} << bits) + 1);
  for (const uint64_t entry : entries) ends[((entry - least) >> shift) + 1]++;
  const uint32_t largestBucket = *std::max_element(ends.begin(), ends.end());
  if (largestBucket > 64) return std::sort(entries.begin(), entries.end());
  std::partial_sum(ends.begin(), ends.end(), ends.begin());
  const std::vector<uint64_t> unsorted(entries.begin(), entries.end());
  for (const uint64_t entry : unsorted) entries[ends[(entry - least) >> shift]++] = entry;
  for (size_t i = 1; i < entries.size(); i++) {
    const uint64_t entry = entries[i];
    size_t at = i;
    for (; at > 0 && entries[at - 1] > entry; at--) entries[at] = entries[at - 1];
    entries[at] = entry;
  }
}

void addToFilter(std::span<uint32_t> filter, std::span<const uint64_t> entries) {
#ifdef __x86_64__
  if (__builtin_cpu_supports("avx2")) return addWithAvx2(filter, entries);
#endif
  add(filter, entries);
}

// Sorting the parts again is faster than comparing their first entries with each other.
void mergeEntries(std::span<const RunPart> parts, std::span<uint64_t> into,
                  std::span<uint32_t> filter) {
  uint64_t* next = into.data();
  for (const auto& [entries, shift] : parts) {
    for (const uint64_t entry : entries) *next++ = entry + shift;
  }
  sortEntries(into);
  addToFilter(filter, into);
}

void searchFilters(std::span<const Filter> filters, Bytes envelopeIds, uint8_t* maybe) {
#ifdef __x86_64__
  if (__builtin_cpu_supports("avx2")) return searchWithAvx2(filters, envelopeIds, maybe);
#endif
  search(filters, envelopeIds, maybe);
}

}  // namespace bulk
