#include "index.h"

#include <algorithm>
#include <bit>
#include <vector>

namespace bulk {
namespace {

constexpr int offsetBits = 23;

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

/// The bit that a key has in this word of its block.
uint32_t bitOf(uint32_t key, size_t word) {
  constexpr uint32_t factors[filterBlockWords] = {0x9e3779b1, 0x7feb352d, 0x846ca68b, 0xc2b2ae35,
                                                  0x27d4eb2f, 0x165667b1, 0xd3a2646d, 0xfd7046c5};
  return uint32_t{1} << (key * factors[word] >> 27);
}

bool mayContain(Filter filter, uint64_t entry) {
  const uint32_t* const block = &filter[blockOf(entry, filter.size())];
  const uint32_t key = mix(entry);
  uint32_t missing = 0;
  for (size_t word = 0; word < filterBlockWords; word++) missing |= ~block[word] & bitOf(key, word);
  return missing == 0;
}

}  // namespace

void writeEntries(Bytes envelopeIds, size_t stride, uint32_t blockOffset,
                  std::span<uint64_t> into) {
  for (size_t i = 0; i < into.size(); i++) into[i] = entryOf(&envelopeIds[i * stride]) | blockOffset;
}

void sortEntries(std::span<uint64_t> entries) { std::sort(entries.begin(), entries.end()); }

void addToFilter(std::span<uint32_t> filter, std::span<const uint64_t> entries) {
  for (const uint64_t entry : entries) {
    const bool isHeaderHash = entry >> offsetBits & 1;
    if (isHeaderHash) continue;
    uint32_t* const block = &filter[blockOf(entry, filter.size())];
    const uint32_t key = mix(entry);
    for (size_t word = 0; word < filterBlockWords; word++) block[word] |= bitOf(key, word);
  }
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
  const size_t rows = envelopeIds.size() / envelopeIdBytes;
  for (const Filter filter : filters) {
    for (size_t row = 0; row < rows; row++)
      if (mayContain(filter, entryOf(&envelopeIds[row * envelopeIdBytes]))) maybe[row] = 1;
  }
}

}  // namespace bulk
