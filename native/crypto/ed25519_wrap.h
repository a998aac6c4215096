// The functions of the addon for Ed25519 (`Ed25519Tables` in crypto.ts). A table is in memory that
// JavaScript owns, and its length tells its kind.
#pragma once

#include "../../rdma-binding/native/addon/binding.h"
#include "ed25519_verify.h"

namespace bulk::ed25519 {

/// Null unless the bytes have the size and alignment of such a table.
template <typename Table>
Table* tableIn(std::span<uint8_t> bytes) {
  const bool isAligned = reinterpret_cast<uintptr_t>(bytes.data()) % alignof(Table) == 0;
  const bool fits = isAligned && bytes.size() == sizeof(Table);
  return fits ? reinterpret_cast<Table*>(bytes.data()) : nullptr;
}

inline bool fill(addon::Call& call, std::span<uint8_t> table, std::span<uint8_t, 32> keyBytes) {
  Encoded key;
  copy(key.data(), keyBytes);
  if (auto* large = tableIn<LargeTable>(table)) return fillKeyTable(*large, key);
  auto* small = tableIn<SmallTable>(table);
  return call.require(small != nullptr, "an aligned table expected") && fillKeyTable(*small, key);
}

/// Further arguments: table, message and signature for each verdict.
inline void verify(addon::Call& call, uint32_t code, std::span<uint8_t> baseBytes,
                   std::span<uint8_t> verdicts) {
  const auto arithmetic = static_cast<Arithmetic>(code);
  const LargeTable* base = tableIn<LargeTable>(baseBytes);
  call.require(arithmetic <= std::max(findFastestArithmetic(), Arithmetic::plain),
               "this processor lacks that arithmetic");
  if (!call.require(base != nullptr, "an aligned large table expected")) return;
  Verifier<LargeTable> withLarge(*base, arithmetic);
  Verifier<SmallTable> withSmall(*base, arithmetic);
  for (size_t row = 0; call.hasMore(); row++) {
    const auto table = call.next<std::span<uint8_t>>();
    const Bytes message = call.next<Bytes>(), signature = call.next<Bytes>();
    const auto* large = tableIn<LargeTable>(table);
    const auto* small = tableIn<SmallTable>(table);
    call.require(large != nullptr || small != nullptr, "an aligned table expected");
    if (!call.require(row < verdicts.size(), "a verdict for each signature expected")) return;
    if (large != nullptr) withLarge.add(*large, message, signature, verdicts[row]);
    if (small != nullptr) withSmall.add(*small, message, signature, verdicts[row]);
  }
  withLarge.finish();
  withSmall.finish();
}

inline Napi::Object define(Napi::Env env) {
  Napi::Object exports = Napi::Object::New(env);
  exports.Set("largeBytes", sizeof(LargeTable));
  exports.Set("smallBytes", sizeof(SmallTable));
  exports.Set("fastestArithmetic", static_cast<uint32_t>(findFastestArithmetic()));
  addon::setFunction<fill>(exports, "fill");
  addon::setFunction<verify>(exports, "verify");
  return exports;
}

}  // namespace bulk::ed25519
