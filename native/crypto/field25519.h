// Numbers modulo p = 2^255 − 19, in five limbs of 51 bits. Only for public values: the time depends
// on them.
//
// A number is *reduced* if its limbs are below 2^51 + 2^13, as those of a product are. Sums and
// differences carry nothing, and the limbs of a factor must be below 2^54.
#pragma once

#include <array>
#include <cstdint>

namespace bulk::field25519 {

/// Little-endian, with the highest bit left for the sign of a point.
using Encoded = std::array<uint8_t, 32>;

struct Number {
  uint64_t limbs[5];
};

constexpr int limbBits = 51;
constexpr uint64_t limbMask = (uint64_t{1} << limbBits) - 1;
constexpr Number zero{{0}};
constexpr Number one{{1}};

[[gnu::always_inline]] constexpr Number operator+(const Number& a, const Number& b) {
  const auto &x = a.limbs, &y = b.limbs;
  return {{x[0] + y[0], x[1] + y[1], x[2] + y[2], x[3] + y[3], x[4] + y[4]}};
}

/// `b` must be reduced. 2p is added, so that no limb becomes negative.
[[gnu::always_inline]] constexpr Number operator-(const Number& a, const Number& b) {
  constexpr uint64_t low = 2 * (limbMask - 18), high = 2 * limbMask;
  const auto& y = b.limbs;
  return a + Number{{low - y[0], high - y[1], high - y[2], high - y[3], high - y[4]}};
}

/// 2^255 is 19 modulo p, so what exceeds the five limbs is added at the bottom, times 19. A square
/// has each product of two different limbs twice, and computes it once.
template <bool isSquare>
[[gnu::always_inline]] constexpr Number multiply(const Number& a, const Number& b) {
  using Wide = unsigned __int128;
  Number product{};
  Wide sum = 0;  // below 2^115
#pragma GCC unroll 5
  for (int i = 0; i < 5; i++) {
#pragma GCC unroll 5
    for (int j = 0; j < 5; j++) {
      const int k = (i - j + 5) % 5;
      if (isSquare && j > k) continue;
      const uint64_t left = isSquare && j < k ? 2 * a.limbs[j] : a.limbs[j];
      sum += Wide{left} * (j <= i ? b.limbs[k] : 19 * b.limbs[k]);
    }
    product.limbs[i] = static_cast<uint64_t>(sum) & limbMask;
    sum >>= limbBits;
  }
  // The last limb has no terms times 19, so its carry is below 6 · 2^57, and this fits.
  product.limbs[0] += 19 * static_cast<uint64_t>(sum);
  product.limbs[1] += product.limbs[0] >> limbBits;
  product.limbs[0] &= limbMask;
  return product;
}

[[gnu::always_inline]] constexpr Number operator*(const Number& a, const Number& b) {
  return multiply<false>(a, b);
}

[[gnu::always_inline]] constexpr Number square(const Number& z) { return multiply<true>(z, z); }

/// z^(2^n)
constexpr Number squareTimes(Number z, int n) {
  for (int i = 0; i < n; i++) z = square(z);
  return z;
}

/// z^(2^n − 1)
constexpr Number powerOfOnes(const Number& z, int n) {
  if (n == 1) return z;
  const Number half = powerOfOnes(z, n / 2);
  const Number even = squareTimes(half, n / 2) * half;
  return n % 2 == 0 ? even : even * even * z;
}

/// z^(p − 2), where p − 2 = (2^250 − 1) · 32 + 8 + 3.
constexpr Number invert(const Number& z) {
  return squareTimes(powerOfOnes(z, 250), 5) * squareTimes(z, 3) * powerOfOnes(z, 2);
}

/// Ignores the highest bit.
constexpr Number decode(const Encoded& bytes) {
  Number number{};
  for (int bit = 0; bit < 255; bit++) {
    number.limbs[bit / limbBits] |= uint64_t{bytes[bit / 8] >> bit % 8 & 1u} << bit % limbBits;
  }
  return number;
}

/// The only form below p.
constexpr Encoded encode(const Number& number) {
  const Number reduced = number * one;  // below 2p
  // It is at least p if adding 19 carries into bit 255. Then add 19, and drop that bit.
  uint64_t carry = 19;
  for (const uint64_t limb : reduced.limbs) carry = (limb + carry) >> limbBits;
  carry *= 19;
  uint64_t limbs[6] = {};
  for (int i = 0; i < 5; i++) {
    carry += reduced.limbs[i];
    limbs[i] = carry & limbMask;
    carry >>= limbBits;
  }
  Encoded bytes{};
#pragma GCC unroll 32
  for (int i = 0; i < 32; i++) {
    const int limb = 8 * i / limbBits, shift = 8 * i % limbBits;
    bytes[i] = static_cast<uint8_t>(limbs[limb] >> shift | limbs[limb + 1] << (limbBits - shift));
  }
  return bytes;
}

constexpr bool operator==(const Number& a, const Number& b) { return encode(a) == encode(b); }

constexpr bool isOdd(const Number& number) { return encode(number)[0] & 1; }

}  // namespace bulk::field25519
