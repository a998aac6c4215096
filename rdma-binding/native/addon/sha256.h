// SHA-256 of the OpenSSL in Node, which uses the processor's SHA instructions. Unlike EVP, these
// three functions need not fetch an algorithm first, which halves the time for 150 bytes.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

extern "C" {
// From <openssl/sha.h>, which may not be installed. Weak symbols, so that `available` can detect a
// Node without them.
[[gnu::weak]] int SHA256_Init(void* context);
[[gnu::weak]] int SHA256_Update(void* context, const void* data, size_t length);
[[gnu::weak]] int SHA256_Final(unsigned char* digest, void* context);
}

namespace addon {

class Sha256 {
 public:
  /** False if the runtime does not export these functions. No object may be created then. */
  static bool available() { return SHA256_Init && SHA256_Update && SHA256_Final; }

  Sha256() { SHA256_Init(context_); }

  Sha256& update(std::span<const std::byte> bytes) {
    if (!bytes.empty()) SHA256_Update(context_, bytes.data(), bytes.size());
    return *this;
  }
  Sha256& update(std::span<const uint8_t> bytes) { return update(std::as_bytes(bytes)); }

  /** Writes 32 bytes. No call may follow. */
  void finish(uint8_t* digest) { SHA256_Final(digest, context_); }
  std::array<std::byte, 32> digest() {
    std::array<std::byte, 32> digest;
    finish(reinterpret_cast<uint8_t*>(digest.data()));
    return digest;
  }

 private:
  alignas(16) unsigned char context_[128];  // sizeof(SHA256_CTX) is 112
};

}  // namespace addon
