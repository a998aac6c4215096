// Tables of the multiples of a point, with which a product factor · P takes few doublings or none.
//
// A factor is written in signed digits, and each row of a table serves a run of consecutive digits.
// With a row for each digit, a product is a sum of one term from each row. With fewer rows, all runs
// are worked off together from their highest digits, and share the doublings between two digits.
#pragma once

#include <algorithm>
#include <vector>

#include "ed25519_point.h"

namespace bulk::ed25519 {

template <int bits, int rows>
struct Table {
  static constexpr int digitBits = bits, rowCount = rows;
  static constexpr int digitCount = 256 / digitBits, runLength = digitCount / rowCount;
  /// A digit is above −digitMax, and at most digitMax.
  static constexpr int digitMax = 1 << (digitBits - 1);

  /// [row][digit] is digit · 2^(256 / rowCount · row) · P.
  Term multiples[rowCount][digitMax + 1];
  /// In the table of a key, P is its negative.
  Encoded key;
};

/// 500 kB. A product takes 32 additions.
using LargeTable = Table<8, 32>;
/// 4 kB. A product takes 64 additions and 60 doublings.
using SmallTable = Table<4, 4>;

inline std::vector<Term> toTerms(std::span<const Point> points) {
  std::vector<Number> inverses(points.size());
  invertAll(points, inverses.data());
  std::vector<Term> terms;
  for (size_t i = 0; i < points.size(); i++) terms.push_back(toTerm(points[i], inverses[i]));
  return terms;
}

template <typename Table>
void fillTable(Table& table, Point point) {
  std::vector<Point> firsts{point};
  while (firsts.size() < Table::rowCount) {
    for (int i = 0; i < 256 / Table::rowCount; i++) point = twice(point);
    firsts.push_back(point);
  }
  int row = 0;
  for (const Term& first : toTerms(firsts)) {
    Point multiples[Table::digitMax + 1] = {neutral};
    for (int i = 1; i <= Table::digitMax; i++) multiples[i] = add(multiples[i - 1], first);
    std::ranges::copy(toTerms(multiples), table.multiples[row++]);
  }
}

/// A term of a table, or its negative.
struct SignedTerm {
  const Term* term;
  bool isNegative;
};

/// The sum of one signature. `Sums` in `ed25519_lanes.h` has the same members for several.
struct OneSum {
  static constexpr size_t width = 1;
  Point point = neutral;

  void add(const SignedTerm (&terms)[width]) {
    const auto [term, isNegative] = terms[0];
    point = ed25519::add(point, isNegative ? negate(*term) : *term);
  }
  void twice() { point = ed25519::twice(point); }
  Point result(size_t) const { return point; }
};

/// Adds factor · P to each sum, which must be neutral unless the table has a row for each digit.
/// The factors are little-endian and below 2^253, so their last digit carries nothing.
template <typename Sums, typename Table>
void addProducts(Sums& sums, const Table* const* tables, const Encoded* factors) {
  constexpr int radix = 1 << Table::digitBits;
  SignedTerm terms[Table::digitCount][Sums::width];
  for (size_t lane = 0; lane < Sums::width; lane++) {
    bool carry = false;
    for (int i = 0; i < Table::digitCount; i++) {
      const int bit = i * Table::digitBits;
      const int value = (factors[lane][bit / 8] >> bit % 8) % radix + carry;
      carry = value > Table::digitMax;
      const int digit = carry ? radix - value : value;
      const Term* term = &tables[lane]->multiples[i / Table::runLength][digit];
      terms[i][lane] = {term, carry};
      // The blocks that are hashed between two signatures push the tables out of the cache.
      for (const size_t offset : {size_t{0}, sizeof(Term) / 2, sizeof(Term) - 1})
        __builtin_prefetch(reinterpret_cast<const char*>(term) + offset);
    }
  }
  for (int place = Table::runLength - 1; place >= 0; place--) {
    for (int row = 0; row < Table::rowCount; row++) sums.add(terms[row * Table::runLength + place]);
    for (int i = 0; place > 0 && i < Table::digitBits; i++) sums.twice();
  }
}

}  // namespace bulk::ed25519
