// AES-128-GCM with the OpenSSL functions that Node exports: one key for each direction of each
// connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

struct evp_cipher_ctx_st;

namespace rdma::tcp {

constexpr size_t sealBytes = 16;

class Cipher {
 public:
  enum class Use : int { open, seal };

  Cipher(std::span<const std::byte, 32> key, Use use);
  Cipher(const Cipher&) = delete;
  Cipher& operator=(const Cipher&) = delete;
  ~Cipher();

  /**
   * Encrypts in place and appends the authentication tag (the seal), for which there must be room.
   */
  void seal(std::span<std::byte> record);
  /**
   * Decrypts in place; the last `sealBytes` are the seal. Returns false if a bit of the record or
   * its position among the records is not as it was sent.
   */
  bool open(std::span<std::byte> record);

  /**
   * False if the runtime does not export these functions. Nothing else in this file may be called
   * then.
   */
  static bool available();

 private:
  void next();
  bool update(std::span<std::byte> bytes);

  evp_cipher_ctx_st* context_;
  std::byte salt_[12];
  uint64_t count_ = 0;  // of records: no nonce is used twice with this key
};

}  // namespace rdma::tcp
