// The functions of the addon that the ledger's store and the journal call (`NativeStorage` in
// native.ts).
#pragma once

#include <algorithm>

#include "arguments.h"
#include "block_data.h"
#include "crc32.h"
#include "index.h"

namespace bulk::storage {

inline std::span<uint64_t> entries(Arguments& arguments) {
  const std::span<uint32_t> words = arguments.words();
  const bool isAligned = reinterpret_cast<uintptr_t>(words.data()) % 8 == 0;
  arguments.require(isAligned && words.size() % 2 == 0, "whole, aligned entries expected");
  if (!arguments.good()) return {};
  return {reinterpret_cast<uint64_t*>(words.data()), words.size() / 2};
}

inline std::span<uint32_t> filter(Arguments& arguments) {
  const std::span<uint32_t> words = arguments.words();
  arguments.require(!words.empty() && words.size() % filterBlockWords == 0,
                    "a filter has whole blocks");
  return words;
}

/// (envelopeIds, stride, blockOffset, entries)
inline void writeEntries(const Napi::CallbackInfo& info) {
  Arguments arguments(info);
  const Bytes envelopeIds = arguments.bytes();
  const size_t stride = arguments.number();
  const uint32_t blockOffset = arguments.number();
  const std::span<uint64_t> into = entries(arguments);
  arguments.require(stride >= 5 && envelopeIds.size() == into.size() * stride,
                    "one entry for each envelope ID expected");
  if (arguments.good()) bulk::writeEntries(envelopeIds, stride, blockOffset, into);
}

/// (entries)
inline void sortEntries(const Napi::CallbackInfo& info) {
  Arguments arguments(info);
  const std::span<uint64_t> unsorted = entries(arguments);
  if (arguments.good()) bulk::sortEntries(unsorted);
}

/// (filter, entries)
inline void addToFilter(const Napi::CallbackInfo& info) {
  Arguments arguments(info);
  const std::span<uint32_t> words = filter(arguments);
  const std::span<uint64_t> added = entries(arguments);
  if (arguments.good()) bulk::addToFilter(words, added);
}

/// (envelopeIds, maybe, ...filters)
inline void searchFilters(const Napi::CallbackInfo& info) {
  Arguments arguments(info);
  const Bytes envelopeIds = arguments.bytes();
  const std::span<uint8_t> maybe = arguments.bytes();
  arguments.require(envelopeIds.size() / envelopeIdBytes >= maybe.size(), "too few envelope IDs");
  while (arguments.hasMore()) {
    const std::span<uint32_t> words = filter(arguments);
    if (!arguments.good()) return;
    searchFilter(words, envelopeIds.first(maybe.size() * envelopeIdBytes), maybe.data());
  }
}

/// (data, words) → false if an envelope cannot be read
inline Napi::Value findCreators(const Napi::CallbackInfo& info) {
  Arguments arguments(info);
  const Bytes data = arguments.bytes();
  const std::span<uint32_t> words = arguments.words();
  arguments.require(words.size() >= 2 && data.size() <= UINT32_MAX, "room for two counts expected");
  if (!arguments.good()) return {};
  return Napi::Boolean::New(info.Env(), bulk::findCreators(data, words));
}

/// (bytes, crc) → the checksum
inline Napi::Value crc32(const Napi::CallbackInfo& info) {
  Arguments arguments(info);
  const Bytes bytes = arguments.bytes();
  const uint32_t crc = arguments.number();
  if (!arguments.good()) return {};
  return Napi::Number::New(info.Env(), bulk::crc32(bytes, crc));
}

/// (bytes, sectors, offset, sectorBytes, stampBytes) → the number of bytes that were copied
inline Napi::Value copyIntoSectors(const Napi::CallbackInfo& info) {
  Arguments arguments(info);
  const Bytes bytes = arguments.bytes();
  const std::span<uint8_t> sectors = arguments.bytes();
  size_t at = arguments.number();
  const size_t sectorBytes = arguments.number();
  const size_t stampBytes = arguments.number();
  arguments.require(stampBytes < sectorBytes && sectors.size() % sectorBytes == 0,
                    "whole sectors expected");
  if (!arguments.good()) return {};
  size_t copied = 0;
  while (copied < bytes.size() && at < sectors.size()) {
    if (at % sectorBytes == 0) at += stampBytes;
    const size_t count = std::min(bytes.size() - copied, sectorBytes - at % sectorBytes);
    copy(&sectors[at], bytes.subspan(copied, count));
    copied += count;
    at += count;
  }
  return Napi::Number::New(info.Env(), static_cast<double>(copied));
}

inline Napi::Object define(Napi::Env env) {
  Napi::Object exports = Napi::Object::New(env);
  exports.Set("writeEntries", Napi::Function::New<writeEntries>(env, "writeEntries"));
  exports.Set("sortEntries", Napi::Function::New<sortEntries>(env, "sortEntries"));
  exports.Set("addToFilter", Napi::Function::New<addToFilter>(env, "addToFilter"));
  exports.Set("searchFilters", Napi::Function::New<searchFilters>(env, "searchFilters"));
  exports.Set("findCreators", Napi::Function::New<findCreators>(env, "findCreators"));
  exports.Set("copyIntoSectors", Napi::Function::New<copyIntoSectors>(env, "copyIntoSectors"));
  if (hasFastCrc32()) exports.Set("crc32", Napi::Function::New<crc32>(env, "crc32"));
  return exports;
}

}  // namespace bulk::storage
