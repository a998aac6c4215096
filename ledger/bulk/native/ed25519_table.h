// Multiples of a point of Ed25519's curve, −x² + y² = 1 + d·x²·y² (RFC 8032, section 5.1). With a
// table for each of two points, a·P + b·Q takes 102 additions and no doubling.
#pragma once

#include <optional>

#include "field25519.h"

namespace bulk::ed25519 {

using namespace field25519;

/// Extended coordinates, all reduced: the point is (x/z, y/z), and t = x·y/z.
struct Point {
  Number x, y, z, t;
};

constexpr Point neutral{zero, one, one, zero};
constexpr Number d = (zero - Number{{121665}}) * invert(Number{{121666}});
constexpr Number twiceD = d + d;
/// 2^((p − 1) / 4), where (p − 1) / 4 = (2^250 − 1) · 8 + 3.
constexpr Number rootOfMinusOne = squareTimes(powerOfOnes(Number{{2}}, 250), 3) * Number{{8}};

/// RFC 8032, section 5.1.4. Correct for all points of the curve, also for equal ones.
inline Point add(const Point& p, const Point& q) {
  const Number a = (p.y - p.x) * (q.y - q.x);
  const Number b = (p.y + p.x) * (q.y + q.x);
  const Number c = p.t * twiceD * q.t;
  const Number zz = p.z * q.z;
  const Number e = b - a, f = zz + zz - c, g = zz + zz + c, h = b + a;
  return {e * f, g * h, f * g, e * h};
}

/// RFC 8032, section 5.1.3. Nothing unless the bytes are the only encoding of a point.
inline std::optional<Point> decodePoint(Encoded bytes) {
  const bool isXOdd = bytes[31] >> 7;
  bytes[31] &= 0x7f;
  const Number y = decode(bytes);
  if (encode(y) != bytes) return {};
  const Number xx = (y * y - one) * invert(d * y * y + one);
  // xx^((p + 3) / 8), where (p + 3) / 8 = (2^251 − 1) · 2.
  Number x = squareTimes(powerOfOnes(xx, 251), 1);
  if (x * x != xx) x = x * rootOfMinusOne;
  if (x * x != xx || (x == zero && isXOdd)) return {};
  if (isOdd(x) != isXOdd) x = (zero - x) * one;
  return Point{x, y, one, x * y};
}

/// RFC 8032, section 5.1.2.
inline Encoded encodePoint(const Point& point) {
  const Number inverse = invert(point.z);
  Encoded bytes = encode(point.y * inverse);
  if (isOdd(point.x * inverse)) bytes[31] |= 0x80;
  return bytes;
}

/// A factor has 51 digits of 5 bits.
constexpr int digitBits = 5;
constexpr int digitCount = 51;

struct Table {
  /// [i][digit] is digit · 32^i · P.
  Point multiples[digitCount][1 << digitBits];
};

inline void fillTable(Table& table, Point point) {
  for (auto& row : table.multiples) {
    Point multiple = neutral;
    for (Point& entry : row) {
      entry = multiple;
      multiple = add(multiple, point);
    }
    point = multiple;
  }
}

/// sum + factor · P. The factor is little-endian; its highest bit is ignored.
inline Point addMultiple(Point sum, const Table& table, const Encoded& factor) {
  const Point* terms[digitCount];
  for (int i = 0; i < digitCount; i++) {
    const int byte = digitBits * i / 8;
    const unsigned bits = factor[byte] | (byte < 31 ? factor[byte + 1] << 8 : 0);
    terms[i] = &table.multiples[i][(bits >> digitBits * i % 8) % (1 << digitBits)];
    // The blocks that are hashed between two signatures push the tables out of the cache.
    for (const Number* part : {&terms[i]->x, &terms[i]->z, &terms[i]->t}) __builtin_prefetch(part);
  }
  for (const Point* term : terms) sum = add(sum, *term);
  return sum;
}

}  // namespace bulk::ed25519
