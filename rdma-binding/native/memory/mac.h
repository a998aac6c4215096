// HMAC-SHA-256, with the OpenSSL functions that Node exports.
#pragma once

#include "../addon/sha256.h"

namespace rdma {

using Bytes = std::span<const std::byte>;
using Digest = std::array<std::byte, 32>;
using Tag = std::array<std::byte, 16>;
using addon::Sha256;

/**
 * HMAC-SHA-256 with one key, which serves one purpose in one direction. Keeps the two hash states
 * that follow from the key. Tags are truncated to 16 bytes.
 */
class Mac {
 public:
  /** False if the runtime does not export these functions. Nothing else may be called then. */
  static bool available();

  explicit Mac(std::span<const std::byte, 32> key);
  Tag tag(Bytes message) const;
  /** Compares in constant time. */
  bool verify(Bytes message, std::span<const std::byte, 16> tag) const;

 private:
  Sha256 inner_;
  Sha256 outer_;
};

}  // namespace rdma
