#include "p256_table.h"

namespace bulk {

std::optional<P256Table> P256Table::create(const P256PublicKey& publicKey) {
  using namespace openssl;
  const ErrorMark mark;
  const Group curve = newP256();
  Group group = newP256();
  const Scratch scratch(BN_CTX_new());
  if (!curve || !group || !scratch) return std::nullopt;
  const Point key(EC_POINT_new(curve.get()));
  if (!key ||
      !EC_POINT_oct2point(curve.get(), key.get(), publicKey.data(), publicKey.size(),
                          scratch.get()) ||
      !EC_GROUP_set_generator(group.get(), key.get(), EC_GROUP_get0_order(curve.get()),
                              EC_GROUP_get0_cofactor(curve.get())) ||
      !EC_GROUP_precompute_mult(group.get(), scratch.get())) {
    return std::nullopt;
  }
  P256Table table(std::move(group));

  // A later OpenSSL might multiply with a table of another point. Compares one multiple, by x as a
  // number that uses the whole table, with the result without a table.
  const Number factor(BN_bin2bn(publicKey.data() + 1, 32, nullptr));
  const Point found(EC_POINT_new(curve.get()));
  const Point expected(EC_POINT_new(curve.get()));
  if (!factor || !found || !expected || !table.multiply(found.get(), factor.get(), scratch.get()) ||
      !EC_POINT_mul(curve.get(), expected.get(), nullptr, key.get(), factor.get(), scratch.get()) ||
      EC_POINT_cmp(curve.get(), found.get(), expected.get(), scratch.get()) != 0) {
    return std::nullopt;
  }
  return table;
}

}  // namespace bulk
