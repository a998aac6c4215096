// Points of Ed25519's curve, −x² + y² = 1 + d·x²·y² (RFC 8032, section 5.1).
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

/// `inverse` is that of the point's z. All numbers of the result are reduced.
inline Term toTerm(const Point& point, const Number& inverse) {
  const Number yMinusX = (point.y - point.x) * inverse, yPlusX = (point.y + point.x) * inverse;
  return {yMinusX, yPlusX, point.t * inverse * twiceD};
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

/// The same section.
inline Point twice(const Point& p) {
  const Number a = square(p.x), b = square(p.y), c = square(p.z);
  const Number h = a + b, e = h - square(p.x + p.y), g = a - b, f = c + c + g;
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

}  // namespace bulk::ed25519
