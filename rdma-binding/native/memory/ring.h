// A ring of records in the reader's memory, with one writer and one reader. Positions count all
// bytes ever written; a record starts at its position modulo the size of the ring. The reader
// returns credit in a register of the board that it writes.
#pragma once

#include "layout.h"
#include "mac.h"
#include "region.h"

namespace rdma {

/** The content of one record: two parts that meet at `split`, hashed once for all peers. */
struct RecordContent {
  Bytes bytes;
  uint32_t split;
  uint32_t words[2];
  Digest hash1;
  Digest hash2;
};

/** Computes `hash1`, and `hash2` unless `knownHash2` is a digest. */
void hash(RecordContent& content, Bytes knownHash2 = {});

class RingWriter {
 public:
  RingWriter(RemoteRegion remote, Layout layout, uint32_t ringId, const Mac& mac)
      : remote_(remote),
        ringOffset_(layout.ringAt(ringId)),
        ringBytes_(layout.ringBytes(ringId)),
        ringId_(ringId),
        mac_(mac) {}

  bool hasRoom(uint64_t length) const {
    return recordBytes(length) <= ringBytes_ - (written_ - consumed_);
  }
  void write(const RecordContent& content);
  /** Lets the peer read all records that were written. */
  void publish() const { remote_.publish(ringId_, written_); }
  /** Sets how far the peer has read. Returns false if that position is impossible. */
  bool updateCredit(uint64_t consumed);

 private:
  void writeWrapped(uint64_t position, Bytes bytes);

  RemoteRegion remote_;
  uint64_t ringOffset_;
  uint64_t ringBytes_;
  uint32_t ringId_;
  const Mac& mac_;
  uint64_t written_ = 0;
  uint64_t consumed_ = 0;
};

class RingReader {
 public:
  RingReader(LocalRegion local, Layout layout, uint32_t ringId, const Mac& mac)
      : local_(local),
        ringOffset_(layout.ringAt(ringId)),
        ringBytes_(layout.ringBytes(ringId)),
        ringId_(ringId),
        mac_(mac) {}

  enum class Next : uint8_t { none, record, broken };

  /** Bytes that were written and not read yet, according to the peer. */
  uint64_t unreadBytes() const { return local_.readMark(ringId_) - position_; }
  bool hasUnread() const { return unreadBytes() != 0; }
  /**
   * Copies and validates the header of the next record. A ring cannot recover from `broken`: end
   * the connection.
   */
  Next next(RecordHeader& header);
  /** Copies the payload of that record to `to`, then verifies the tag over the copy. */
  bool readRecord(const RecordHeader& header, std::byte* to, Digest& hash1, Digest& hash2);

  /** True once an eighth of the ring was read since the last credit. */
  bool isCreditDue() const { return position_ - credited_ >= ringBytes_ / 8; }
  uint64_t returnCredit() { return credited_ = position_; }

 private:
  void copyWrapped(uint64_t position, std::byte* to, size_t count) const;

  LocalRegion local_;
  uint64_t ringOffset_;
  uint64_t ringBytes_;
  uint32_t ringId_;
  const Mac& mac_;
  uint64_t position_ = 0;
  uint64_t credited_ = 0;
};

}  // namespace rdma
