// Curve and number arithmetic of the OpenSSL in Node, for P-256. OpenSSL's headers may not be
// installed. Weak symbols, so that `available` can detect a Node without them: OpenSSL has
// deprecated `EC_GROUP_precompute_mult`.
#pragma once

#include <memory>

#include "../bytes.h"

extern "C" {
struct ec_group_st;
struct ec_point_st;
struct bignum_st;
struct bignum_ctx;
struct bn_mont_ctx_st;

// From <openssl/ec.h>
[[gnu::weak]] ec_group_st* EC_GROUP_new_by_curve_name(int nid);
[[gnu::weak]] void EC_GROUP_free(ec_group_st*);
[[gnu::weak]] const bignum_st* EC_GROUP_get0_order(const ec_group_st*);
[[gnu::weak]] const bignum_st* EC_GROUP_get0_cofactor(const ec_group_st*);
[[gnu::weak]] int EC_GROUP_get_curve(const ec_group_st*, bignum_st* p, bignum_st* a, bignum_st* b,
                                     bignum_ctx*);
[[gnu::weak]] int EC_GROUP_set_generator(ec_group_st*, const ec_point_st*, const bignum_st* order,
                                         const bignum_st* cofactor);
[[gnu::weak]] int EC_GROUP_precompute_mult(ec_group_st*, bignum_ctx*);
[[gnu::weak]] ec_point_st* EC_POINT_new(const ec_group_st*);
[[gnu::weak]] void EC_POINT_free(ec_point_st*);
[[gnu::weak]] int EC_POINT_oct2point(const ec_group_st*, ec_point_st*, const unsigned char*, size_t,
                                     bignum_ctx*);
[[gnu::weak]] int EC_POINT_mul(const ec_group_st*, ec_point_st* result,
                               const bignum_st* generatorFactor, const ec_point_st*,
                               const bignum_st* factor, bignum_ctx*);
[[gnu::weak]] int EC_POINT_add(const ec_group_st*, ec_point_st* result, const ec_point_st*,
                               const ec_point_st*, bignum_ctx*);
[[gnu::weak]] int EC_POINT_cmp(const ec_group_st*, const ec_point_st*, const ec_point_st*,
                               bignum_ctx*);
[[gnu::weak]] int EC_POINT_is_at_infinity(const ec_group_st*, const ec_point_st*);
[[gnu::weak]] int EC_POINT_get_Jprojective_coordinates_GFp(const ec_group_st*, const ec_point_st*,
                                                           bignum_st* x, bignum_st* y, bignum_st* z,
                                                           bignum_ctx*);

// From <openssl/bn.h>
[[gnu::weak]] bignum_st* BN_new();
[[gnu::weak]] void BN_free(bignum_st*);
[[gnu::weak]] bignum_st* BN_bin2bn(const unsigned char*, int length, bignum_st*);
[[gnu::weak]] bignum_st* BN_copy(bignum_st* to, const bignum_st* from);
[[gnu::weak]] int BN_cmp(const bignum_st*, const bignum_st*);
[[gnu::weak]] int BN_is_zero(const bignum_st*);
[[gnu::weak]] int BN_add(bignum_st* result, const bignum_st*, const bignum_st*);
[[gnu::weak]] int BN_nnmod(bignum_st* result, const bignum_st*, const bignum_st* modulus,
                           bignum_ctx*);
[[gnu::weak]] int BN_mod_sqr(bignum_st* result, const bignum_st*, const bignum_st* modulus,
                             bignum_ctx*);
[[gnu::weak]] int BN_mod_mul(bignum_st* result, const bignum_st*, const bignum_st*,
                             const bignum_st* modulus, bignum_ctx*);
[[gnu::weak]] bignum_st* BN_mod_inverse(bignum_st* result, const bignum_st*,
                                        const bignum_st* modulus, bignum_ctx*);
[[gnu::weak]] bignum_ctx* BN_CTX_new();
[[gnu::weak]] void BN_CTX_free(bignum_ctx*);
[[gnu::weak]] bn_mont_ctx_st* BN_MONT_CTX_new();
[[gnu::weak]] void BN_MONT_CTX_free(bn_mont_ctx_st*);
[[gnu::weak]] int BN_MONT_CTX_set(bn_mont_ctx_st*, const bignum_st* modulus, bignum_ctx*);
[[gnu::weak]] int BN_to_montgomery(bignum_st* result, const bignum_st*, bn_mont_ctx_st*,
                                   bignum_ctx*);
[[gnu::weak]] int BN_from_montgomery(bignum_st* result, const bignum_st*, bn_mont_ctx_st*,
                                     bignum_ctx*);
[[gnu::weak]] int BN_mod_mul_montgomery(bignum_st* result, const bignum_st*, const bignum_st*,
                                        bn_mont_ctx_st*, bignum_ctx*);

// From <openssl/err.h>
[[gnu::weak]] int ERR_set_mark();
[[gnu::weak]] int ERR_pop_to_mark();
}

namespace bulk::openssl {

template <auto free>
struct Free {
  void operator()(auto* object) const { free(object); }
};

using Group = std::unique_ptr<ec_group_st, Free<EC_GROUP_free>>;
using Point = std::unique_ptr<ec_point_st, Free<EC_POINT_free>>;
using Number = std::unique_ptr<bignum_st, Free<BN_free>>;
/// Temporary numbers of a calculation. Each thread needs its own.
using Scratch = std::unique_ptr<bignum_ctx, Free<BN_CTX_free>>;
using Montgomery = std::unique_ptr<bn_mont_ctx_st, Free<BN_MONT_CTX_free>>;

/// Removes errors that calls leave in the queue of the thread, where `node:crypto` would find them.
class ErrorMark {
 public:
  ErrorMark() { ERR_set_mark(); }
  ~ErrorMark() { ERR_pop_to_mark(); }
  ErrorMark(const ErrorMark&) = delete;
  ErrorMark& operator=(const ErrorMark&) = delete;
};

inline Group newP256() { return Group(EC_GROUP_new_by_curve_name(415)); }  // NID_X9_62_prime256v1

/// False on processors for which OpenSSL has no code for P-256 that uses tables.
inline bool available() {
#if defined(__x86_64__) || defined(__aarch64__)
  return EC_GROUP_new_by_curve_name && EC_GROUP_free && EC_GROUP_get0_order &&
         EC_GROUP_get0_cofactor && EC_GROUP_get_curve && EC_GROUP_set_generator &&
         EC_GROUP_precompute_mult && EC_POINT_new && EC_POINT_free && EC_POINT_oct2point &&
         EC_POINT_mul && EC_POINT_add && EC_POINT_cmp && EC_POINT_is_at_infinity &&
         EC_POINT_get_Jprojective_coordinates_GFp && BN_new && BN_free && BN_bin2bn && BN_copy &&
         BN_cmp && BN_is_zero && BN_add && BN_nnmod && BN_mod_sqr && BN_mod_mul && BN_mod_inverse &&
         BN_CTX_new && BN_CTX_free && BN_MONT_CTX_new && BN_MONT_CTX_free && BN_MONT_CTX_set &&
         BN_to_montgomery && BN_from_montgomery && BN_mod_mul_montgomery && ERR_set_mark &&
         ERR_pop_to_mark;
#else
  return false;
#endif
}

}  // namespace bulk::openssl
