// The functions of the addon for tables of Ed25519 points (`Ed25519Tables` in bulk.ts). A table is
// in memory that JavaScript owns.
#pragma once

#include "../../../rdma-binding/native/addon/binding.h"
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

/// True if `sum` is the encoding of a·P + b·Q, where `p` and `q` are their tables.
inline bool isSum(addon::Call& call, EncodedBytes sum, EncodedBytes a, Table* p, EncodedBytes b,
                  Table* q) {
  if (!call.require(a[31] < 0x80 && b[31] < 0x80, "a factor must be below 2^255")) return false;
  const Point first = addMultiple(neutral, *p, copyOf(a));
  return encodePoint(addMultiple(first, *q, copyOf(b))) == copyOf(sum);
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
  addon::setFunction<isSum>(exports, "isSum");
  addon::setFunction<hashToFactor>(exports, "hashToFactor");
  return exports;
}

}  // namespace bulk::ed25519
