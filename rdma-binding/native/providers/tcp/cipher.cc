#include "cipher.h"

#include <cstdlib>
#include <cstring>

// Declared as in <openssl/evp.h>, which may be missing on the build machine. The symbols are weak,
// so that a runtime without them is detected and does not crash.
extern "C" {
struct evp_cipher_st;
struct engine_st;
using Context = evp_cipher_ctx_st;
[[gnu::weak]] Context* EVP_CIPHER_CTX_new();
[[gnu::weak]] void EVP_CIPHER_CTX_free(Context*);
[[gnu::weak]] const evp_cipher_st* EVP_aes_128_gcm();
[[gnu::weak]] int EVP_CipherInit_ex(Context*, const evp_cipher_st*, engine_st*,
                                    const void* key, const void* nonce, int seal);
[[gnu::weak]] int EVP_CipherUpdate(Context*, void* out, int* written, const void* in, int bytes);
[[gnu::weak]] int EVP_CipherFinal_ex(Context*, void* out, int* written);
[[gnu::weak]] int EVP_CIPHER_CTX_ctrl(Context*, int what, int bytes, void* data);
}

namespace rdma::tcp {

namespace {

constexpr int getTag = 0x10;
constexpr int setTag = 0x11;
constexpr int sameUse = -1;

}  // namespace

bool Cipher::available() {
  return EVP_CIPHER_CTX_new && EVP_CIPHER_CTX_free && EVP_aes_128_gcm && EVP_CipherInit_ex &&
         EVP_CipherUpdate && EVP_CipherFinal_ex && EVP_CIPHER_CTX_ctrl;
}

Cipher::Cipher(std::span<const std::byte, 32> key, Use use)
    : context_(EVP_CIPHER_CTX_new()) {
  // The first half of the key is the AES key. The nonces are derived from the second half, so that
  // they are as unpredictable.
  std::memcpy(salt_, key.data() + 16, sizeof salt_);
  const int seal = static_cast<int>(use);
  if (EVP_CipherInit_ex(context_, EVP_aes_128_gcm(), nullptr, key.data(), salt_, seal) != 1) {
    ::abort();  // out of memory, for a few hundred bytes
  }
}

Cipher::~Cipher() {
  EVP_CIPHER_CTX_free(context_);
  ::explicit_bzero(salt_, sizeof salt_);
}

void Cipher::next() {
  uint64_t low;
  std::byte nonce[sizeof salt_];
  std::memcpy(nonce, salt_, sizeof nonce);
  std::memcpy(&low, nonce + 4, sizeof low);
  low ^= count_++;
  std::memcpy(nonce + 4, &low, sizeof low);
  EVP_CipherInit_ex(context_, nullptr, nullptr, nullptr, nonce, sameUse);
}

bool Cipher::update(std::span<std::byte> bytes) {
  int written = 0;
  return EVP_CipherUpdate(context_, bytes.data(), &written, bytes.data(),
                          static_cast<int>(bytes.size())) == 1;
}

void Cipher::seal(std::span<std::byte> record) {
  int written = 0;
  next();
  update(record);
  EVP_CipherFinal_ex(context_, record.data() + record.size(), &written);
  EVP_CIPHER_CTX_ctrl(context_, getTag, sealBytes, record.data() + record.size());
}

bool Cipher::open(std::span<std::byte> record) {
  if (record.size() < sealBytes) return false;
  const std::span<std::byte> seal = record.last(sealBytes);
  std::byte end[sealBytes];
  int written = 0;
  next();
  return update(record.first(record.size() - sealBytes)) &&
         EVP_CIPHER_CTX_ctrl(context_, setTag, sealBytes, seal.data()) == 1 &&
         EVP_CipherFinal_ex(context_, end, &written) == 1;
}

}  // namespace rdma::tcp
