// Compares each arithmetic of Ed25519 that this processor has with two libraries: its numbers with
// OpenSSL's, on limbs at their bounds, and its verdicts with those of libsodium and OpenSSL.
#include <fuzzer/FuzzedDataProvider.h>
#include <openssl/bn.h>
#include <openssl/evp.h>
#include <sodium.h>

#include <cstdlib>
#include <memory>

#include "../../native/crypto/ed25519_verify.h"

using namespace bulk::ed25519;

namespace {

void require(bool holds) {
  if (!holds) std::abort();
}

using Big = std::unique_ptr<BIGNUM, decltype(&BN_free)>;
BN_CTX* const context = BN_CTX_new();

Big toBig(const Number& number) {
  Big big(BN_new(), BN_free);
  for (int i = 4; i >= 0; i--) {
    BN_lshift(big.get(), big.get(), limbBits);
    BN_add_word(big.get(), number.limbs[i]);
  }
  return big;
}

const Big prime = toBig({{limbMask - 18, limbMask, limbMask, limbMask, limbMask}});
constexpr uint64_t limbBound = (uint64_t{1} << 51) + (1 << 15);

/// Most limbs are near 0, near the bound, or near a power of two.
Number drawNumber(FuzzedDataProvider& input) {
  Number number;
  for (uint64_t& limb : number.limbs) {
    const uint64_t near = input.ConsumeIntegral<uint8_t>() % 24;
    const uint64_t power = uint64_t{1} << input.ConsumeIntegralInRange(0, 51);
    limb = input.PickValueInArray({limbBound - 1 - near, near, power + near, power - near,
                                   input.ConsumeIntegral<uint64_t>()}) %
           limbBound;
  }
  return number;
}

/// `compute` writes sum, difference and product. It is compiled for the processor of its numbers.
template <typename Numbers>
void checkNumbers(FuzzedDataProvider& input,
                  void (*compute)(const Numbers&, const Numbers&, Numbers*)) {
  constexpr size_t width = sizeof(Numbers::limbs[0]) / 8;
  Number a[width], b[width];
  Numbers x, y, results[3];
  for (size_t lane = 0; lane < width; lane++) {
    a[lane] = drawNumber(input), b[lane] = drawNumber(input);
    for (int i = 0; i < 5; i++)
      x.limbs[i][lane] = a[lane].limbs[i], y.limbs[i][lane] = b[lane].limbs[i];
  }
  compute(x, y, results);
  const decltype(&BN_mod_mul) operations[] = {BN_mod_add, BN_mod_sub, BN_mod_mul};
  for (size_t lane = 0; lane < width; lane++) {
    for (int kind = 0; kind < 3; kind++) {
      Number result;
      for (int i = 0; i < 5; i++) {
        result.limbs[i] = results[kind].limbs[i][lane];
        require(result.limbs[i] < limbBound);
      }
      const Big expected = toBig(zero);
      operations[kind](expected.get(), toBig(a[lane]).get(), toBig(b[lane]).get(), prime.get(),
                       context);
      Encoded bytes;
      BN_bn2lebinpad(expected.get(), bytes.data(), bytes.size());
      require(encode(result) == bytes);
    }
  }
}

#define DEFINE_COMPUTE(name, Numbers)                               \
  void name(const Numbers& a, const Numbers& b, Numbers* results) { \
    results[0] = a + b, results[1] = a - b, results[2] = a * b;     \
  }
DEFINE_COMPUTE(computePlain, plain::Numbers)
#if defined(__x86_64__)
__attribute__((target("avx2,fma")))
#endif
DEFINE_COMPUTE(computeAvx2, avx2::Numbers)
#if defined(__x86_64__)
__attribute__((target("avx512f,avx512ifma")))
#endif
DEFINE_COMPUTE(computeIfma, ifma::Numbers)

bool verifyByOpenssl(const Encoded& key, bulk::Bytes message, const uint8_t* signature) {
  EVP_PKEY* parsed = EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, nullptr, key.data(), key.size());
  EVP_MD_CTX* digest = EVP_MD_CTX_new();
  const bool isValid = EVP_DigestVerifyInit(digest, nullptr, nullptr, nullptr, parsed) == 1 &&
                       EVP_DigestVerify(digest, signature, 64, message.data(), message.size()) == 1;
  EVP_MD_CTX_free(digest);
  EVP_PKEY_free(parsed);
  return isValid;
}

/// Signs with a key that may have a part of small order, and changes some of the signatures.
void checkVerdicts(FuzzedDataProvider& input, Arithmetic last) {
  static const auto base = [] {
    auto table = std::make_unique<LargeTable>();
    Encoded negated;
    negated.fill(0x66), negated[0] = 0x58, negated[31] = 0xe6;
    fillKeyTable(*table, negated);
    return table;
  }();
  uint8_t seed[32] = {}, secret[64], ofOrderEight[32];
  Encoded key;
  input.ConsumeData(seed, sizeof seed);
  crypto_sign_seed_keypair(key.data(), secret, seed);
  sodium_hex2bin(ofOrderEight, 32,
                 "c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a", 64, nullptr,
                 nullptr, nullptr);
  for (int times = input.ConsumeIntegralInRange(0, 7); times > 0; times--)
    require(crypto_core_ed25519_add(key.data(), key.data(), ofOrderEight) == 0);
  std::ranges::copy(key, secret + 32);
  SmallTable table;
  require(fillKeyTable(table, key));

  constexpr size_t count = 8;
  uint8_t messages[count][9] = {}, signatures[count][64], expected[count], verdicts[count];
  for (size_t i = 0; i < count; i++) {
    messages[i][input.ConsumeData(messages[i], 8)] = i;
    crypto_sign_detached(signatures[i], nullptr, messages[i], sizeof messages[i], secret);
    // The highest bits of S stay, because the rule S < L is not the addon's.
    if (input.ConsumeBool()) signatures[i][input.ConsumeIntegralInRange(0, 62)] ^= 1 << i;
    expected[i] = crypto_sign_verify_detached(signatures[i], messages[i], 9, key.data()) == 0;
    require(expected[i] == verifyByOpenssl(key, messages[i], signatures[i]));
  }
  for (uint32_t code = 0; code <= static_cast<uint32_t>(last); code++) {
    Verifier<SmallTable> verifier(*base, static_cast<Arithmetic>(code));
    for (size_t i = 0; i < count; i++) verifier.add(table, messages[i], signatures[i], verdicts[i]);
    verifier.finish();
    require(std::ranges::equal(verdicts, expected));
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* bytes, size_t size) {
  FuzzedDataProvider input(bytes, size);
  const Arithmetic last = std::max(findFastestArithmetic(), Arithmetic::plain);
  // Signatures take a thousand times as long as numbers.
  if (input.ConsumeIntegral<uint8_t>() == 0) return checkVerdicts(input, last), 0;
  checkNumbers(input, computePlain);
  if (last >= Arithmetic::avx2) checkNumbers(input, computeAvx2);
  if (last >= Arithmetic::ifma) checkNumbers(input, computeIfma);
  return 0;
}
