// Compiles `ed25519_lanes.h` for each kind of processor. They differ only in how they multiply two
// limbs. Which one runs is decided at run time, so nothing else may be compiled for these processors.
#pragma once

#if defined(__x86_64__)
#include <immintrin.h>
#endif

#include <utility>

#include "ed25519_table.h"

// Vectors are passed only between functions that are compiled for the same processor.
#pragma GCC diagnostic ignored "-Wpsabi"

#define PRAGMA(text) _Pragma(#text)
#if defined(__clang__)
#define BEGIN_TARGET(names) \
  PRAGMA(clang attribute push(__attribute__((target(names))), apply_to = function))
#define END_TARGET PRAGMA(clang attribute pop)
#else
#define BEGIN_TARGET(names) PRAGMA(GCC push_options) PRAGMA(GCC target(names))
#define END_TARGET PRAGMA(GCC pop_options)
#endif

namespace bulk::ed25519 {

/// As `arithmetics` in crypto.ts. A processor that has one of them has all before it.
enum class Arithmetic : uint32_t { scalar, plain, avx2, ifma };

/// What the instructions of IFMA do, with plain integers, so that every machine tests its lanes.
namespace plain {

using Words = uint64_t __attribute__((vector_size(64)));
constexpr int splitBits = 52;

[[gnu::noinline]] inline void addProduct(Words& low, Words& high, const Words& a, const Words& b) {
  constexpr uint64_t mask = (uint64_t{1} << splitBits) - 1;
  for (int lane = 0; lane < 8; lane++) {
    const auto product = static_cast<unsigned __int128>(a[lane] & mask) * (b[lane] & mask);
    low[lane] += static_cast<uint64_t>(product) & mask;
    high[lane] += static_cast<uint64_t>(product >> splitBits);
  }
}

#include "ed25519_lanes.h"

}  // namespace plain

#if defined(__x86_64__)

BEGIN_TARGET("avx512f,avx512ifma")
namespace ifma {

using plain::splitBits, plain::Words;

[[gnu::always_inline]] inline void addProduct(Words& low, Words& high, Words a, Words b) {
  low = Words(_mm512_madd52lo_epu64(__m512i(low), __m512i(a), __m512i(b)));
  high = Words(_mm512_madd52hi_epu64(__m512i(high), __m512i(a), __m512i(b)));
}

#include "ed25519_lanes.h"

}  // namespace ifma
END_TARGET

BEGIN_TARGET("avx2,fma")
namespace avx2 {

using Words = uint64_t __attribute__((vector_size(32)));
constexpr int splitBits = 51;

/// The only wide multiplier here is that for doubles. A fused multiply-add rounds only once, so two
/// of them split a product exactly (Emmart, Zheng and Weems, ARITH 2018):
///
/// - From 2^103 to 2^104, doubles are 2^51 apart. So a·b + 2^103 is rounded to 2^103 + 2^51 · q,
///   which leaves a rest r of at most ±2^50.
/// - From 2^52 to 2^53, they are 1 apart. So 3 · 2^51 + r is not rounded.
///
/// In both ranges, the bits of a double count up with its value, which yields q and 2^51 + r. That
/// is l, and so h is q − 1. The sums wrap around where h is −1, but no limb of a product is negative.
[[gnu::always_inline]] inline void addProduct(Words& low, Words& high, Words a, Words b) {
  const __m256d small = _mm256_set1_pd(0x1p52), large = _mm256_set1_pd(0x1p103);
  const __m256d x = __m256d(a | Words(small)) - small, y = __m256d(b | Words(small)) - small;
  const __m256d rounded = _mm256_fmadd_pd(x, y, large);
  const __m256d rest = _mm256_fmadd_pd(x, y, (large + 0x3p51) - rounded);
  low += Words(rest) - Words(small);
  high += Words(rounded) - (Words(large) + 1);
}

#include "ed25519_lanes.h"

}  // namespace avx2
END_TARGET

inline Arithmetic findFastestArithmetic() {
  if (!__builtin_cpu_supports("avx2") || !__builtin_cpu_supports("fma")) return Arithmetic::scalar;
  return __builtin_cpu_supports("avx512ifma") ? Arithmetic::ifma : Arithmetic::avx2;
}

#else

namespace avx2 = plain;
namespace ifma = plain;
inline Arithmetic findFastestArithmetic() { return Arithmetic::scalar; }

#endif

}  // namespace bulk::ed25519
