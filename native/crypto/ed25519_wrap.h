// The functions of the addon for tables of Ed25519 points (`Ed25519Tables` in bulk.ts). A table is
// in memory that JavaScript owns.
#pragma once

#include <cstring>

#include "../../rdma-binding/native/addon/binding.h"
#include "ed25519_hash.h"
#include "ed25519_table.h"

namespace bulk::ed25519 {

inline Table* read(addon::Call& call, addon::As<Table*>) {
  const auto bytes = call.next<std::span<uint8_t>>();
  const bool isAligned = reinterpret_cast<uintptr_t>(bytes.data()) % alignof(Table) == 0;
  call.require(isAligned && bytes.size() == sizeof(Table), "an aligned table expected");
  return reinterpret_cast<Table*>(bytes.data());
}

using EncodedBytes = std::span<uint8_t, sizeof(Encoded)>;

inline Encoded copyOf(EncodedBytes bytes) {
  Encoded encoded;
  copy(encoded.data(), bytes);
  return encoded;
}

/// False if `encoded` is not a point.
inline bool fill(Table* table, EncodedBytes encoded) {
  const std::optional<Point> point = decodePoint(copyOf(encoded));
  if (point) fillTable(*table, *point);
  return point.has_value();
}

/// The claim that `sum` is the encoding of a·P + b·Q.
struct Equation {
  Encoded sum, a, b;
};

constexpr size_t equationsMax = 32;

/// Further arguments: the table of Q for each equation. Bit i of the result is set if the i-th holds.
inline uint32_t checkSums(addon::Call& call, Bytes bytes, Table* p) {
  Equation equations[equationsMax];
  Point sums[equationsMax];
  size_t count = 0;
  for (; call.hasMore(); count++) {
    const Table* q = call.next<Table*>();
    call.require(count < equationsMax, "at most 32 equations expected");
    call.require(count < bytes.size() / sizeof(Equation), "96 bytes for each equation expected");
    if (!call.good()) return 0;
    std::memcpy(&equations[count], &bytes[count * sizeof(Equation)], sizeof(Equation));
    const auto& [sum, a, b] = equations[count];
    if (!call.require(a[31] < 0x80 && b[31] < 0x80, "a factor must be below 2^255")) return 0;
    sums[count] = addMultiple(addMultiple(neutral, *p, a), *q, b);
  }
  Number inverses[equationsMax];
  invertAll({sums, count}, inverses);
  uint32_t holding = 0;
  for (size_t i = 0; i < count; i++) {
    if (encodePoint(sums[i], inverses[i]) == equations[i].sum) holding |= 1u << i;
  }
  return holding;
}

/// Further arguments: the parts.
inline void hashToFactor(addon::Call& call, EncodedBytes factor) {
  Hash hash;
  while (call.hasMore()) hash.update(call.next<Bytes>());
  if (call.good()) copy(factor.data(), hash.finish());
}

inline Napi::Object define(Napi::Env env) {
  Napi::Object exports = Napi::Object::New(env);
  exports.Set("tableBytes", static_cast<double>(sizeof(Table)));
  addon::setFunction<fill>(exports, "fill");
  addon::setFunction<checkSums>(exports, "checkSums");
  addon::setFunction<hashToFactor>(exports, "hashToFactor");
  return exports;
}

}  // namespace bulk::ed25519
