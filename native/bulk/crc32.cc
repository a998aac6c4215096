#include "crc32.h"

#ifdef __x86_64__
#include <immintrin.h>
#endif

namespace bulk {
namespace {

constexpr uint32_t polynomial = 0xedb88320;

/// `state`: the checksum without its final inversion.
uint32_t addBitwise(Bytes bytes, uint32_t state) {
  for (const uint8_t byte : bytes) {
    state ^= byte;
    for (int bit = 0; bit < 8; bit++) state = state >> 1 ^ (state & 1 ? polynomial : 0);
  }
  return state;
}

#ifdef __x86_64__

/// x^n modulo the polynomial, with reflected bits, in the form that a reflected product needs.
constexpr int64_t power(int n) {
  uint32_t value = 0x80000000;
  for (int i = 0; i < n; i++) value = value >> 1 ^ (value & 1 ? polynomial : 0);
  return int64_t{value} << 1;
}

__m128i load(const uint8_t* at) { return _mm_loadu_si128(reinterpret_cast<const __m128i*>(at)); }

/// Moves 16 bytes forward by `bits` without changing the remainder, and adds the bytes there (Gopal et
/// al.: Fast CRC Computation for Generic Polynomials Using PCLMULQDQ Instruction, 2009).
template <int bits>
[[gnu::target("pclmul")]] __m128i fold(__m128i lane, __m128i next) {
  constexpr int64_t low = power(bits + 32);
  constexpr int64_t high = power(bits - 32);
  const __m128i factors = _mm_set_epi64x(high, low);
  return _mm_xor_si128(_mm_xor_si128(_mm_clmulepi64_si128(lane, factors, 0x00), next),
                       _mm_clmulepi64_si128(lane, factors, 0x11));
}

/// `bytes` has a multiple of 16 bytes, and at least 64.
[[gnu::target("pclmul")]] uint32_t addFolded(Bytes bytes, uint32_t state) {
  const uint8_t* at = bytes.data();
  const uint8_t* const end = at + bytes.size();
  __m128i a = _mm_xor_si128(load(at), _mm_cvtsi32_si128(static_cast<int>(state)));
  __m128i b = load(at + 16), c = load(at + 32), d = load(at + 48);
  for (at += 64; end - at >= 64; at += 64) {
    a = fold<512>(a, load(at));
    b = fold<512>(b, load(at + 16));
    c = fold<512>(c, load(at + 32));
    d = fold<512>(d, load(at + 48));
  }
  a = fold<128>(fold<128>(fold<128>(a, b), c), d);
  for (; at < end; at += 16) a = fold<128>(a, load(at));
  uint8_t rest[16];
  _mm_storeu_si128(reinterpret_cast<__m128i*>(rest), a);
  return addBitwise(rest, 0);
}

#endif

}  // namespace

bool hasFastCrc32() {
#ifdef __x86_64__
  return __builtin_cpu_supports("pclmul");
#else
  return false;
#endif
}

uint32_t crc32(Bytes bytes, uint32_t crc) {
  uint32_t state = ~crc;
#ifdef __x86_64__
  if (bytes.size() >= 64) {
    const size_t folded = bytes.size() / 16 * 16;
    state = addFolded(bytes.first(folded), state);
    bytes = bytes.subspan(folded);
  }
#endif
  return ~addBitwise(bytes, state);
}

}  // namespace bulk
