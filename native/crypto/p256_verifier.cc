// ECDSA (FIPS 186-5, 6.4.2): with w = s⁻¹, the signature is valid if e·w·G + r·w·Q has an x
// coordinate that is r modulo n. Functions return false only if there is no memory.
#include "p256_verifier.h"

#include <algorithm>

namespace bulk {

using namespace openssl;

std::unique_ptr<P256Verifier> P256Verifier::create() {
  const ErrorMark mark;
  std::unique_ptr<P256Verifier> verifier(new P256Verifier);
  return verifier->isReady() ? std::move(verifier) : nullptr;
}

bool P256Verifier::isReady() {
  if (!scratch_ || !curve_ || !prime_ || !montgomery_) return false;
  for (const Row& row : rows_) {
    if (!row.r || !row.s || !row.product) return false;
  }
  for (const Number* number :
       {&inverse_, &sInverse_, &u1_, &u2_, &x_, &z_, &candidate_, &scaled_}) {
    if (!*number) return false;
  }
  sum_.reset(EC_POINT_new(curve_.get()));
  multiple_.reset(EC_POINT_new(curve_.get()));
  order_ = EC_GROUP_get0_order(curve_.get());
  return sum_ && multiple_ && BN_MONT_CTX_set(montgomery_.get(), order_, scratch_.get()) &&
         EC_GROUP_get_curve(curve_.get(), prime_.get(), nullptr, nullptr, scratch_.get());
}

bool P256Verifier::verify(std::span<const P256Signature> signatures, uint8_t* validity) {
  const ErrorMark mark;
  for (size_t from = 0; from < signatures.size(); from += rowsMax) {
    const size_t count = std::min(rowsMax, signatures.size() - from);
    if (!verifyRows(signatures.subspan(from, count), validity + from)) return false;
  }
  return true;
}

/// Inverts all s at once (Montgomery's trick): the inverse of their product, multiplied by the
/// product of all others, is the inverse of one.
bool P256Verifier::verifyRows(std::span<const P256Signature> signatures, uint8_t* validity) {
  size_t count = 0;
  for (size_t index = 0; index < signatures.size(); ++index) {
    Row& row = rows_[count];
    validity[index] = 0;
    if (!BN_bin2bn(signatures[index].compact, 32, row.r.get()) ||
        !BN_bin2bn(signatures[index].compact + 32, 32, row.s.get())) {
      return false;
    }
    if (!isInRange(row.r.get()) || !isInRange(row.s.get())) continue;
    row.index = index;
    if (!BN_to_montgomery(row.s.get(), row.s.get(), montgomery_.get(), scratch_.get()))
      return false;
    const bool isMultiplied =
        count == 0 ? BN_copy(row.product.get(), row.s.get()) != nullptr
                   : multiply(row.product.get(), rows_[count - 1].product.get(), row.s.get());
    if (!isMultiplied) return false;
    ++count;
  }
  if (count == 0) return true;
  if (!invert(rows_[count - 1].product.get())) return false;
  for (size_t at = count; at-- > 0;) {
    const Row& row = rows_[at];
    const bool isInverted =
        at == 0 ? BN_copy(sInverse_.get(), inverse_.get()) != nullptr
                : multiply(sInverse_.get(), inverse_.get(), rows_[at - 1].product.get()) &&
                      multiply(inverse_.get(), inverse_.get(), row.s.get());
    if (!isInverted || !verifyRow(signatures[row.index], row.r.get(), validity[row.index]))
      return false;
  }
  return true;
}

bool P256Verifier::isInRange(const bignum_st* number) const {
  return !BN_is_zero(number) && BN_cmp(number, order_) < 0;
}

/// Sets `inverse_`, in Montgomery form as the product.
bool P256Verifier::invert(const bignum_st* product) {
  bignum_st* const inverse = inverse_.get();
  return BN_from_montgomery(inverse, product, montgomery_.get(), scratch_.get()) &&
         BN_mod_inverse(inverse, inverse, order_, scratch_.get()) &&
         BN_to_montgomery(inverse, inverse, montgomery_.get(), scratch_.get());
}

/// Uses `sInverse_`. Its Montgomery form disappears in the product with a number in usual form.
bool P256Verifier::verifyRow(const P256Signature& signature, const bignum_st* r,
                             uint8_t& validity) {
  ec_point_st* const sum = sum_.get();
  ec_point_st* const multiple = multiple_.get();
  return BN_bin2bn(signature.digest, 32, u1_.get()) &&
         BN_nnmod(u1_.get(), u1_.get(), order_, scratch_.get()) &&
         multiply(u1_.get(), u1_.get(), sInverse_.get()) &&
         multiply(u2_.get(), r, sInverse_.get()) &&
         EC_POINT_mul(curve_.get(), sum, u1_.get(), nullptr, nullptr, scratch_.get()) &&
         signature.table->multiply(multiple, u2_.get(), scratch_.get()) &&
         EC_POINT_add(curve_.get(), sum, sum, multiple, scratch_.get()) && compareX(r, validity);
}

/// Sets `isEqual` to 1 if the x coordinate of `sum_` is r modulo n, so r or r + n, which is below p
/// for few r. Its affine form would need another inversion: x = X / Z², so X = r·Z² is compared.
bool P256Verifier::compareX(const bignum_st* r, uint8_t& isEqual) {
  if (EC_POINT_is_at_infinity(curve_.get(), sum_.get())) return true;
  bignum_st* const zz = z_.get();
  if (!EC_POINT_get_Jprojective_coordinates_GFp(curve_.get(), sum_.get(), x_.get(), nullptr, zz,
                                                scratch_.get()) ||
      !BN_mod_sqr(zz, zz, prime_.get(), scratch_.get()) || !BN_copy(candidate_.get(), r)) {
    return false;
  }
  while (BN_cmp(candidate_.get(), prime_.get()) < 0) {
    if (!BN_mod_mul(scaled_.get(), candidate_.get(), zz, prime_.get(), scratch_.get()))
      return false;
    if (BN_cmp(scaled_.get(), x_.get()) == 0) {
      isEqual = 1;
      return true;
    }
    if (!BN_add(candidate_.get(), candidate_.get(), order_)) return false;
  }
  return true;
}

}  // namespace bulk
