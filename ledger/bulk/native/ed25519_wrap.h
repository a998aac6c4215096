// The functions of the addon for tables of Ed25519 points (`Ed25519Tables` in bulk.ts). A table is
// in memory that JavaScript owns.
#pragma once

#include "arguments.h"
#include "ed25519_hash.h"
#include "ed25519_table.h"

namespace bulk::ed25519 {

inline Table* tableArgument(Arguments& arguments) {
  const std::span<uint8_t> bytes = arguments.bytes();
  const bool isAligned = reinterpret_cast<uintptr_t>(bytes.data()) % alignof(Table) == 0;
  arguments.require(isAligned && bytes.size() == sizeof(Table), "an aligned table expected");
  return arguments.good() ? reinterpret_cast<Table*>(bytes.data()) : nullptr;
}

inline Encoded encodedArgument(Arguments& arguments) {
  const Bytes bytes = arguments.bytes();
  Encoded encoded{};
  arguments.require(bytes.size() == encoded.size(), "a point or factor has 32 bytes");
  if (arguments.good()) copy(encoded.data(), bytes);
  return encoded;
}

/// (table, point) → false if `point` is not one.
inline Napi::Value fill(const Napi::CallbackInfo& info) {
  Arguments arguments(info);
  Table* const table = tableArgument(arguments);
  const Encoded encoded = encodedArgument(arguments);
  if (!arguments.good()) return {};
  const std::optional<Point> point = decodePoint(encoded);
  if (point) fillTable(*table, *point);
  return Napi::Boolean::New(info.Env(), point.has_value());
}

/// (sum, a, table of P, b, table of Q) → true if `sum` is the encoding of a·P + b·Q.
inline Napi::Value isSum(const Napi::CallbackInfo& info) {
  Arguments arguments(info);
  const Encoded expected = encodedArgument(arguments);
  Point sum = neutral;
  for (int term = 0; term < 2; term++) {
    const Encoded factor = encodedArgument(arguments);
    const Table* const table = tableArgument(arguments);
    arguments.require(factor[31] < 0x80, "a factor must be below 2^255");
    if (!arguments.good()) return {};
    sum = addMultiple(sum, *table, factor);
  }
  return Napi::Boolean::New(info.Env(), encodePoint(sum) == expected);
}

/// (factor, ...parts)
inline void hashToFactor(const Napi::CallbackInfo& info) {
  Arguments arguments(info);
  const std::span<uint8_t> factor = arguments.bytes();
  arguments.require(factor.size() == sizeof(Encoded), "a factor has 32 bytes");
  Hash hash;
  while (arguments.hasMore()) hash.update(arguments.bytes());
  if (arguments.good()) copy(factor.data(), hash.finish());
}

inline Napi::Object define(Napi::Env env) {
  Napi::Object exports = Napi::Object::New(env);
  exports.Set("tableBytes", static_cast<double>(sizeof(Table)));
  exports.Set("fill", Napi::Function::New<fill>(env, "fill"));
  exports.Set("isSum", Napi::Function::New<isSum>(env, "isSum"));
  exports.Set("hashToFactor", Napi::Function::New<hashToFactor>(env, "hashToFactor"));
  return exports;
}

}  // namespace bulk::ed25519
