// The hash in an Ed25519 signature: SHA-512 of the OpenSSL in Node, as a number modulo L, the order
// of the base point (RFC 8032, section 5.1.7).
#pragma once

#include "../bytes.h"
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

  /// Long division, 32 bits at a time. No call may follow.
  field25519::Encoded finish() {
    uint8_t digest[64];
    SHA512_Final(digest, context_);
    Half high = 0, low = 0;  // the remainder, which stays below 2L
    for (int at = 60; at >= 0; at -= 4) {
      // L is 2^252 + orderLow. So the bits that pass 2^252 count as −orderLow each, which is less
      // than 2^159 in all. L is added, so that the remainder does not become negative.
      const uint64_t excess = static_cast<uint64_t>(high >> 92);
      high = (high << 32 | low >> 96) % orderHigh + orderHigh;
      low = (low << 32 | wordAt(digest + at)) + orderLow;
      high += low < orderLow;
      const Half productLow = excess * orderLow;
      const Half carry = excess * Half{static_cast<uint64_t>(orderLow)} >> 64;
      const Half productHigh = (excess * (orderLow >> 64) + carry) >> 64;
      high -= productHigh + (low < productLow);
      low -= productLow;
    }
    while (high > orderHigh || (high == orderHigh && low >= orderLow)) {
      high -= orderHigh + (low < orderLow);
      low -= orderLow;
    }
    field25519::Encoded factor;
#pragma GCC unroll 32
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
