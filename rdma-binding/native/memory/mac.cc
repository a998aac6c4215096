#include "mac.h"

#include <cstring>

// Declared as in <openssl/crypto.h>. A weak symbol, as those in sha256.h.
extern "C" [[gnu::weak]] int CRYPTO_memcmp(const void* a, const void* b, size_t bytes);

namespace rdma {

bool Mac::available() { return Sha256::available() && &CRYPTO_memcmp != nullptr; }

Mac::Mac(std::span<const std::byte, 32> key) {
  std::array<std::byte, 64> pad;
  pad.fill(std::byte{0x36});
  for (size_t i = 0; i < key.size(); ++i) pad[i] ^= key[i];
  inner_.update(pad);
  for (std::byte& byte : pad) byte ^= std::byte{0x36 ^ 0x5c};
  outer_.update(pad);
}

Tag Mac::tag(Bytes message) const {
  Sha256 inner = inner_;
  Sha256 outer = outer_;
  const Digest digest = outer.update(inner.update(message).digest()).digest();
  Tag tag;
  std::memcpy(tag.data(), digest.data(), tag.size());
  return tag;
}

bool Mac::verify(Bytes message, std::span<const std::byte, 16> tag) const {
  return CRYPTO_memcmp(this->tag(message).data(), tag.data(), tag.size()) == 0;
}

}  // namespace rdma
