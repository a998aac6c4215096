// The sums of several signatures at a time, each in one *lane* of a vector.
//
// `ed25519_processors.h` includes this file once for each kind of processor, after it has defined
// the vector `Words` and one function. `addProduct(low, high, a, b)` splits the product of two limbs
// as l + 2^splitBits · h, and adds l to `low` and h to `high`. l is below 2^52.
//
// That function takes no larger limbs than 2^51.5. So each operation here ends with a carry, and
// the limbs of every number are below 2^51 + 2^15.

struct alignas(64) Numbers {
  Words limbs[5];
};

[[gnu::always_inline]] inline Words times19(const Words& z) { return (z << 4) + (z << 1) + z; }

/// The limbs must be below 2^61, so that each passes on less than 2^10. 2^255 is 19 modulo p.
[[gnu::always_inline]] inline Numbers carry(const Numbers& z) {
  Numbers result;
  result.limbs[0] = (z.limbs[0] & limbMask) + times19(z.limbs[4] >> limbBits);
#pragma GCC unroll 4
  for (int i = 1; i < 5; i++)
    result.limbs[i] = (z.limbs[i] & limbMask) + (z.limbs[i - 1] >> limbBits);
  return result;
}

[[gnu::always_inline]] inline Numbers operator+(const Numbers& a, const Numbers& b) {
  Numbers sum;
#pragma GCC unroll 5
  for (int i = 0; i < 5; i++) sum.limbs[i] = a.limbs[i] + b.limbs[i];
  return carry(sum);
}

/// 2p is added, so that no limb becomes negative.
[[gnu::always_inline]] inline Numbers operator-(const Numbers& a, const Numbers& b) {
  Numbers difference;
#pragma GCC unroll 5
  for (int i = 0; i < 5; i++)
    difference.limbs[i] = a.limbs[i] + 2 * (i == 0 ? limbMask - 18 : limbMask) - b.limbs[i];
  return carry(difference);
}

/// Inlined into the formulas, it would overflow the registers and the cache for instructions.
[[gnu::noinline]] inline Numbers operator*(const Numbers& a, const Numbers& b) {
  Words columns[10], earlierHigh{};  // a column has at most ten parts, each below 2^52
#pragma GCC unroll 10
  for (int column = 0; column < 10; column++) {
    Words low{}, high{};
#pragma GCC unroll 5
    for (int i = 0; i < 5; i++) {
      if (i <= column && column - i < 5) addProduct(low, high, a.limbs[i], b.limbs[column - i]);
    }
    columns[column] = low + (earlierHigh << (splitBits - limbBits));
    earlierHigh = high;
  }
  Numbers product;  // below 20 · 10 · 2^52
#pragma GCC unroll 5
  for (int i = 0; i < 5; i++) product.limbs[i] = columns[i] + times19(columns[i + 5]);
  return carry(product);
}

/// `numbers` has one for each lane.
template <size_t... lane>
[[gnu::always_inline]] inline Numbers gather(const Number* const* numbers,
                                             std::index_sequence<lane...>) {
  Numbers result;
#pragma GCC unroll 5
  for (int i = 0; i < 5; i++) result.limbs[i] = Words{numbers[lane]->limbs[i]...};
  return result;
}

inline Number laneOf(const Numbers& numbers, size_t lane) {
  const auto& l = numbers.limbs;
  return {{l[0][lane], l[1][lane], l[2][lane], l[3][lane], l[4][lane]}};
}

/// As `OneSum`, with the formulas of `ed25519_point.h`.
struct Sums {
  static constexpr size_t width = sizeof(Words) / 8;
  Numbers x{}, y{}, z{}, t{};

  Sums() { y.limbs[0] = z.limbs[0] = Words{} + 1; }

  void add(const SignedTerm (&terms)[width]) {
    const Number *yMinusX[width], *yPlusX[width], *twiceDT[width];
    Words isNegative{};  // all bits, or none
#pragma GCC unroll 8
    for (size_t lane = 0; lane < width; lane++) {
      const auto [term, isLaneNegative] = terms[lane];
      yMinusX[lane] = isLaneNegative ? &term->yPlusX : &term->yMinusX;
      yPlusX[lane] = isLaneNegative ? &term->yMinusX : &term->yPlusX;
      twiceDT[lane] = &term->twiceDT;
      isNegative[lane] = -uint64_t{isLaneNegative};
    }
    constexpr std::make_index_sequence<width> lanes;
    const Numbers a = (y - x) * gather(yMinusX, lanes), b = (y + x) * gather(yPlusX, lanes);
    const Numbers c = t * gather(twiceDT, lanes), d = z + z;
    Numbers f = d - c, g = d + c;
    // The negative of a term has the negative c, which exchanges f and g.
#pragma GCC unroll 5
    for (int i = 0; i < 5; i++) {
      const Words difference = (f.limbs[i] ^ g.limbs[i]) & isNegative;
      f.limbs[i] ^= difference;
      g.limbs[i] ^= difference;
    }
    set(b - a, f, g, b + a);
  }

  void twice() {
    const Numbers a = x * x, b = y * y, c = z * z, sum = x + y;
    const Numbers h = a + b, g = a - b;
    set(h - sum * sum, c + c + g, g, h);
  }

  void set(const Numbers& e, const Numbers& f, const Numbers& g, const Numbers& h) {
    x = e * f;
    y = g * h;
    z = f * g;
    t = e * h;
  }

  /// Its limbs are a little too large to be reduced, so its numbers serve only as factors.
  Point result(size_t lane) const {
    return {laneOf(x, lane), laneOf(y, lane), laneOf(z, lane), laneOf(t, lane)};
  }
};
