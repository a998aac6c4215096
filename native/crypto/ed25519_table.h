// Multiples of a point of Ed25519's curve, −x² + y² = 1 + d·x²·y² (RFC 8032, section 5.1). With a
// table for each of two points, a·P + b·Q takes 64 additions and no doubling.
//
// libsodium and OpenSSL have no interface for such tables, so the arithmetic is ours. It only verifies
// and sees no secret, and the tests compare it with two libraries. A table takes 500 KB.
#pragma once

#include <optional>
#include <span>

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

/// A point with z = 1, as far as an addition can be computed from it alone.
struct Term {
  Number yMinusX, yPlusX, twiceDT;
};

/// `inverse` is that of the point's z.
inline Term toTerm(const Point& point, const Number& inverse) {
  const Number x = point.x * inverse, y = point.y * inverse;
  return {y - x, y + x, x * y * twiceD};
}

inline Term negate(const Term& q) { return {q.yPlusX, q.yMinusX, zero - q.twiceDT}; }

/// RFC 8032, section 5.1.4. Correct for all points of the curve, also for equal ones.
inline Point add(const Point& p, const Term& q) {
  const Number a = (p.y - p.x) * q.yMinusX;
  const Number b = (p.y + p.x) * q.yPlusX;
  const Number c = p.t * q.twiceDT;
  const Number e = b - a, f = p.z + p.z - c, g = p.z + p.z + c, h = b + a;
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

/// RFC 8032, section 5.1.2. `inverse` is that of the point's z.
inline Encoded encodePoint(const Point& point, const Number& inverse) {
  Encoded bytes = encode(point.y * inverse);
  if (isOdd(point.x * inverse)) bytes[31] |= 0x80;
  return bytes;
}

/// Writes the inverse of each point's z, with one inversion for all. No point of the curve has z = 0,
/// so none can spoil the result for another.
inline void invertAll(std::span<const Point> points, Number* inverses) {
  Number product = one;
  for (size_t i = 0; i < points.size(); i++) {
    inverses[i] = product;  // of the z before i
    product = product * points[i].z;
  }
  Number inverse = invert(product);
  for (size_t i = points.size(); i-- > 0;) {
    inverses[i] = inverses[i] * inverse;
    inverse = inverse * points[i].z;
  }
}

/// A factor has one digit for each byte, from −127 to 128.
constexpr int digitCount = 32;
constexpr int digitMax = 128;

struct Table {
  /// [i][digit] is digit · 256^i · P.
  Term multiples[digitCount][digitMax + 1];
};

/// Fills the row with 0 · P, 1 · P and so on. Returns 256 · P.
inline Term fillRow(Term (&row)[digitMax + 1], const Term& point) {
  Point points[digitMax + 1] = {neutral};
  for (int i = 1; i <= digitMax; i++) points[i] = add(points[i - 1], point);
  Number inverses[digitMax + 1];
  invertAll(points, inverses);
  for (int i = 0; i <= digitMax; i++) row[i] = toTerm(points[i], inverses[i]);
  const Point next = add(points[digitMax], row[digitMax]);
  return toTerm(next, invert(next.z));
}

inline void fillTable(Table& table, const Point& point) {
  Term multiple = toTerm(point, invert(point.z));
  for (auto& row : table.multiples) multiple = fillRow(row, multiple);
}

/// sum + factor · P. The factor is little-endian and below 2^255, so its last digit carries nothing.
inline Point addMultiple(Point sum, const Table& table, const Encoded& factor) {
  const Term* terms[digitCount];
  bool isNegative[digitCount];
  for (int i = 0; i < digitCount; i++) {
    const int value = factor[i] + (i > 0 && isNegative[i - 1]);
    isNegative[i] = value > digitMax;
    terms[i] = &table.multiples[i][isNegative[i] ? 256 - value : value];
    // The blocks that are hashed between two signatures push the tables out of the cache.
    for (const size_t offset : {size_t{0}, sizeof(Term) / 2, sizeof(Term) - 1})
      __builtin_prefetch(reinterpret_cast<const char*>(terms[i]) + offset);
  }
  for (int i = 0; i < digitCount; i++) {
    sum = add(sum, isNegative[i] ? negate(*terms[i]) : *terms[i]);
  }
  return sum;
}

}  // namespace bulk::ed25519
