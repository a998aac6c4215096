// The hash in an Ed25519 signature: SHA-512 of the OpenSSL in Node, as a number modulo L, the order
// of the base point (RFC 8032, section 5.1.7).
#pragma once

#include "bytes.h"
#include "field25519.h"

extern "C" {
// Weak symbols, as in sha256.h.
[[gnu::weak]] int SHA512_Init(void* context);
[[gnu::weak]] int SHA512_Update(void* context, const void* data, size_t length);
[[gnu::weak]] int SHA512_Final(unsigned char* digest, void* context);
}

namespace bulk::ed25519 {

class Hash {
 public:
  static bool available() { return SHA512_Init && SHA512_Update && SHA512_Final; }

  Hash() { SHA512_Init(context_); }
  Hash(const Hash&) = delete;
  Hash& operator=(const Hash&) = delete;

  void update(Bytes bytes) {
    if (!bytes.empty()) SHA512_Update(context_, bytes.data(), bytes.size());
  }

  /// Long division, bit by bit. No call may follow.
  field25519::Encoded finish() {
    uint8_t digest[64];
    SHA512_Final(digest, context_);
    Half high = 0, low = 0;  // the remainder, which stays below L < 2^253
    for (int i = 63; i >= 33; i--) {  // 248 bits are less than L
      high = high << 8 | low >> 120;
      low = low << 8 | digest[i];
    }
    for (int bit = 8 * 33 - 1; bit >= 0; bit--) {
      high = high << 1 | low >> 127;
      low = low << 1 | (digest[bit / 8] >> bit % 8 & 1);
      const Half highLessOrder = high - orderHigh - (low < orderLow);
      // All ones if the difference is not negative. A branch would be mispredicted half the time.
      const Half mask = (highLessOrder >> 127) - 1;
      high = (highLessOrder & mask) | (high & ~mask);
      low -= orderLow & mask;
    }
    field25519::Encoded factor;
    for (int i = 0; i < 32; i++)
      factor[i] = static_cast<uint8_t>((i < 16 ? low : high) >> 8 * (i % 16));
    return factor;
  }

 private:
  using Half = unsigned __int128;
  static constexpr Half orderHigh = Half{1} << 124;
  static constexpr Half orderLow = Half{0x14def9dea2f79cd6} << 64 | 0x5812631a5cf5d3ed;

  alignas(16) unsigned char context_[256];  // sizeof(SHA512_CTX) is 216
};

}  // namespace bulk::ed25519
