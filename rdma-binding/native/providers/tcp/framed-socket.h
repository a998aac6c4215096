// Frames over a TCP connection. They are sent in records. Once there are keys, each record is
// encrypted, and none of its bytes is interpreted before its authentication tag was verified.
// Buffers have a fixed size: no length that a peer sends determines an allocation.
#pragma once

#include <optional>
#include <vector>

#include "../../rdma/descriptor.h"
#include "../../rdma/provider.h"
#include "cipher.h"

namespace rdma::tcp {

/** The header of a frame. All integers are little-endian. */
struct Frame {
  enum Kind : uint32_t {
    message,
    grantWrite,  // grants access to `amount` bytes under `key`
    grantRead,
    write,  // writes the body at `offset`
    marks,  // sets all marks of the region to the body
    read,   // requests `amount` bytes from `offset` on
    data,   // the next part of the requested bytes
  } kind;
  uint32_t length;  // of the body, which follows
  uint64_t key = 0;
  uint64_t offset = 0;
  uint64_t amount = 0;
};
static_assert(sizeof(Frame) == 32);

class FramedSocket {
 public:
  explicit FramedSocket(Descriptor socket);

  /** Readable when data has arrived, or when the socket has room and `watchWritable` is on. */
  int descriptor() const { return epoll_.get(); }
  void watchWritable(bool isEnabled);
  /** Encrypts all records from here on, in both directions. */
  void protect(std::span<const std::byte, 32> sending,
               std::span<const std::byte, 32> receiving);
  bool isProtected() const { return opener_.has_value(); }

  /**
   * Adds bytes that were read from the socket before, without this object. Returns false if there
   * are too many.
   */
  bool addReceived(Bytes bytes);
  /** Reads from the socket. Returns false if the connection has ended. */
  bool receive();
  enum class Next : uint8_t { frame, nothing, broken };
  /** Returns the next complete frame. Its body is a private copy, valid until `receive`. */
  Next next(Frame& frame, Bytes& body);

  /** The longest body that `add` accepts: enough for a message, or 0. */
  size_t availableBytes() const;
  void add(const Frame& frame, Bytes body);
  bool isEmpty() const { return outEnd_ == 0; }
  /** Sends the added frames. Returns false if the socket does not accept all of them now. */
  bool send();

 private:
  /** Leaves new elements uncleared, so that the unused pages of a buffer take no memory. */
  template <typename T>
  struct UnclearedAllocator : std::allocator<T> {
    void construct(T*) {}
  };
  using Buffer = std::vector<std::byte, UnclearedAllocator<std::byte>>;

  void seal();
  void adaptQueue();
  size_t overhead() const { return isProtected() ? sealBytes : 0; }
  size_t recordBytes() const { return outEnd_ - recordStart_; }

  Descriptor socket_;
  Descriptor epoll_;
  bool watchesWritable_ = false;
  std::optional<Cipher> sealer_;
  std::optional<Cipher> opener_;
  size_t recordBytesMax_;

  Buffer inBuffer_;
  size_t receivedBytes_ = 0;
  size_t parsedBytes_ = 0;
  Bytes frames_;  // unread frames of the current record

  Buffer outBuffer_;
  size_t queuedRecordsMax_ = 0;  // in `outBuffer_`, and as many unsent ones in the kernel
  size_t sentSinceAdapting_ = 0;
  size_t sent_ = 0;
  size_t outEnd_ = 0;
  size_t recordStart_ = 0;  // where the frames of the unfinished record begin; 0 if there is none
};

}  // namespace rdma::tcp
