// The multiples of one public key that OpenSSL precomputes, as it has them for the generator of the
// curve: u·Q then takes a fifth of the time. A table has 150 KB and takes 35 ms to make.
#pragma once

#include <array>
#include <optional>

#include "openssl_curve.h"

namespace bulk {

/// 04 ‖ x ‖ y
using P256PublicKey = std::array<uint8_t, 65>;

/// Does not change, so threads can share it.
class P256Table {
 public:
  /// Nothing if the key is not on the curve, there is no memory, or OpenSSL computes wrong
  /// multiples.
  static std::optional<P256Table> create(const P256PublicKey& publicKey);

  /// Sets `result` to factor·Q. False if there is no memory.
  bool multiply(ec_point_st* result, const bignum_st* factor, bignum_ctx* scratch) const {
    return EC_POINT_mul(group_.get(), result, factor, nullptr, nullptr, scratch) == 1;
  }

 private:
  explicit P256Table(openssl::Group group) : group_(std::move(group)) {}

  openssl::Group group_;  // P-256 with Q as its generator
};

}  // namespace bulk
