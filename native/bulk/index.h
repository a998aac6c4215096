// The loops of the ledger's index. `ledger/store/index-operations.ts` specifies them.
#pragma once

#include "../bytes.h"

namespace bulk {

constexpr size_t filterBlockWords = 8;

/// Writes one entry for each `stride` bytes of `envelopeIds`.
void writeEntries(Bytes envelopeIds, size_t stride, uint32_t blockOffset, std::span<uint64_t> into);

void sortEntries(std::span<uint64_t> entries);

/// `filter` has a multiple of `filterBlockWords` words, and at least one block.
void addToFilter(std::span<uint32_t> filter, std::span<const uint64_t> entries);

/// Consecutive entries of a run, and the number by which their block offsets grow in the merged run.
struct RunPart {
  std::span<const uint64_t> entries;
  uint32_t shift;
};

/// `into` has as many entries as all parts together.
void mergeEntries(std::span<const RunPart> parts, std::span<uint64_t> into,
                  std::span<uint32_t> filter);

using Filter = std::span<const uint32_t>;

/// Sets `maybe[i]` to 1 if a filter may contain envelope ID i, and leaves the others as they are.
void searchFilters(std::span<const Filter> filters, Bytes envelopeIds, uint8_t* maybe);

}  // namespace bulk
