// Verifies ECDSA signatures on P-256 with tables of the public keys, many at a time. OpenSSL makes
// the tables and computes with them; only the equation of ECDSA is ours. A table takes 35 ms and
// 150 KB. OpenSSL has deprecated these functions: without them, `node:crypto` verifies all signatures.
#pragma once

#include "p256_table.h"

namespace bulk {

struct P256Signature {
  const P256Table* table;
  const uint8_t* digest;   // of the message, 32 bytes
  const uint8_t* compact;  // r ‖ s, 64 bytes
};

/// Keeps the numbers of a calculation, so each thread needs its own.
class P256Verifier {
 public:
  /// Nothing if there is no memory.
  static std::unique_ptr<P256Verifier> create();

  /// Sets one byte of `validity` for each signature: 1 if it is valid, else 0. Returns false if
  /// there is no memory; then `validity` is undefined.
  [[nodiscard]] bool verify(std::span<const P256Signature> signatures, uint8_t* validity);

 private:
  /// Signatures that share one inversion, which takes as long as half a verification.
  static constexpr size_t rowsMax = 64;

  /// A signature with r and s from 1 to n − 1.
  struct Row {
    openssl::Number r{BN_new()};
    openssl::Number s{BN_new()};        // in Montgomery form, as the product
    openssl::Number product{BN_new()};  // of s in this row and all before it
    size_t index = 0;
  };

  P256Verifier() = default;
  bool isReady();
  bool verifyRows(std::span<const P256Signature> signatures, uint8_t* validity);
  bool isInRange(const bignum_st* number) const;
  bool invert(const bignum_st* product);
  bool verifyRow(const P256Signature& signature, const bignum_st* r, uint8_t& validity);
  bool compareX(const bignum_st* r, uint8_t& isEqual);
  bool multiply(bignum_st* result, const bignum_st* a, const bignum_st* b) {
    return BN_mod_mul_montgomery(result, a, b, montgomery_.get(), scratch_.get()) == 1;
  }

  openssl::Scratch scratch_{BN_CTX_new()};
  openssl::Group curve_ = openssl::newP256();
  const bignum_st* order_ = nullptr;                   // n, owned by `curve_`
  openssl::Number prime_{BN_new()};                    // p
  openssl::Montgomery montgomery_{BN_MONT_CTX_new()};  // for n
  std::array<Row, rowsMax> rows_;
  openssl::Number inverse_{BN_new()};   // of a product, in Montgomery form
  openssl::Number sInverse_{BN_new()};  // in Montgomery form
  openssl::Number u1_{BN_new()};
  openssl::Number u2_{BN_new()};
  openssl::Number x_{BN_new()};
  openssl::Number z_{BN_new()};
  openssl::Number candidate_{BN_new()};
  openssl::Number scaled_{BN_new()};
  openssl::Point sum_;
  openssl::Point multiple_;
};

}  // namespace bulk
