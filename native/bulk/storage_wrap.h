// The functions of the addon that the ledger's store and the journal call (`NativeStorage` in
// native.ts).
#pragma once

#include "block_data.h"
#include "index.h"

namespace bulk::storage {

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
