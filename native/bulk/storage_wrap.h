// The functions of the addon that the ledger's store and the journal call (`NativeStorage` in
// native.ts).
#pragma once

#include <algorithm>
#include <vector>

#include "../../rdma-binding/native/addon/binding.h"
#include "block_data.h"
#include "index.h"

namespace bulk::storage {

using addon::Call;

/// Entries of the index, which JavaScript has as pairs of words.
struct Entries {
  std::span<uint64_t> all;
};

inline Entries read(Call& call, addon::As<Entries>) {
  const auto words = call.next<std::span<uint32_t>>();
  const bool isAligned = reinterpret_cast<uintptr_t>(words.data()) % 8 == 0;
  call.require(isAligned && words.size() % 2 == 0, "whole, aligned entries expected");
  return {{reinterpret_cast<uint64_t*>(words.data()), words.size() / 2}};
}

inline bool requireFilter(Call& call, std::span<uint32_t> words) {
  const bool isFilter = !words.empty() && words.size() % filterBlockWords == 0;
  return call.require(isFilter, "a filter has whole blocks");
}

inline void writeEntries(Call& call, Bytes envelopeIds, uint32_t stride, uint32_t blockOffset,
                         Entries into) {
  call.require(stride >= 5 && envelopeIds.size() == into.all.size() * stride,
               "one entry for each envelope ID expected");
  if (call.good()) bulk::writeEntries(envelopeIds, stride, blockOffset, into.all);
}

inline void sortEntries(Entries entries) { bulk::sortEntries(entries.all); }

inline void addToFilter(Call& call, std::span<uint32_t> filter, Entries entries) {
  if (requireFilter(call, filter)) bulk::addToFilter(filter, entries.all);
}

/// Further arguments: the parts.
inline void mergeEntries(Call& call, Entries into, std::span<uint32_t> filter,
                         std::span<uint32_t> shifts) {
  requireFilter(call, filter);
  std::vector<RunPart> parts;
  size_t count = 0;
  for (const uint32_t shift : shifts) {
    parts.push_back({call.next<Entries>().all, shift});
    count += parts.back().entries.size();
  }
  call.require(count == into.all.size(), "room for exactly the entries of all parts expected");
  if (call.good()) bulk::mergeEntries(parts, into.all, filter);
}

/// Further arguments: the filters.
inline void searchFilters(Call& call, Bytes envelopeIds, std::span<uint8_t> maybe) {
  call.require(envelopeIds.size() / envelopeIdBytes >= maybe.size(), "too few envelope IDs");
  std::vector<Filter> filters;
  while (call.hasMore()) {
    const auto filter = call.next<std::span<uint32_t>>();
    if (requireFilter(call, filter)) filters.push_back(filter);
  }
  if (call.good())
    bulk::searchFilters(filters, envelopeIds.first(maybe.size() * envelopeIdBytes), maybe.data());
}

/// False if an envelope cannot be read.
inline bool findCreators(Call& call, Bytes data, std::span<uint32_t> words) {
  call.require(words.size() >= 2 && data.size() <= UINT32_MAX, "room for two counts expected");
  return call.good() && bulk::findCreators(data, words);
}

/// Returns the number of bytes that were copied.
inline size_t copyIntoSectors(Call& call, Bytes bytes, std::span<uint8_t> sectors, uint32_t offset,
                              uint32_t sectorBytes, uint32_t stampBytes) {
  const bool areWhole = stampBytes < sectorBytes && sectors.size() % sectorBytes == 0;
  if (!call.require(areWhole, "whole sectors expected")) return 0;
  size_t at = offset;
  size_t copied = 0;
  while (copied < bytes.size() && at < sectors.size()) {
    if (at % sectorBytes == 0) at += stampBytes;
    const size_t count = std::min(bytes.size() - copied, sectorBytes - at % sectorBytes);
    copy(&sectors[at], bytes.subspan(copied, count));
    copied += count;
    at += count;
  }
  return copied;
}

inline Napi::Object define(Napi::Env env) {
  Napi::Object exports = Napi::Object::New(env);
  addon::setFunction<writeEntries>(exports, "writeEntries");
  addon::setFunction<sortEntries>(exports, "sortEntries");
  addon::setFunction<addToFilter>(exports, "addToFilter");
  addon::setFunction<mergeEntries>(exports, "mergeEntries");
  addon::setFunction<searchFilters>(exports, "searchFilters");
  addon::setFunction<findCreators>(exports, "findCreators");
  addon::setFunction<copyIntoSectors>(exports, "copyIntoSectors");
  return exports;
}

}  // namespace bulk::storage
