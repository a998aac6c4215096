// Memory that one peer has granted to this side. Writes go to a mirror, from which the NIC sends
// them.
#pragma once

#include "../../rdma/region-table.h"
#include "queue-pair.h"

#ifdef VERBATIM_HAS_VERBS

namespace rdma::verbs {

class RemoteRegions {
 public:
  RemoteRegions(const Library& verbs, QueuePair& queuePair)
      : verbs_(verbs), queuePair_(queuePair) {}

  /** Returns false if the offer is invalid. */
  bool add(const RegionBody& offer);

  Code write(uint64_t key, uint64_t offset, Bytes bytes);
  Code publish(uint64_t key, unsigned mark, uint64_t value) {
    return entries_.publish(key, mark, value);
  }
  Code read(uint64_t key, uint64_t offset, size_t bytes);
  std::span<const std::byte> readResult() const;

  /** Posts the next read or write that waits. Returns false if there is none. */
  bool sendNext(bool urgent);

 private:
  struct Entry {
    RegionToken token;
    uint32_t rkey;
    Mirror mirror;              // created at the first write
    Registration registration;  // of the mirror
  };
  struct PendingRead {
    uint32_t rkey;
    uint64_t offset;
    size_t bytes;
  };

  bool openMirror(Entry& entry);
  /** True until the last read is complete. */
  bool isReading() const { return pendingRead_.bytes > 0 || queuePair_.isReading(); }

  const Library& verbs_;
  QueuePair& queuePair_;
  RegionTable<Entry> entries_;
  Pages readBuffer_;  // destination of reads
  Registration readRegistration_;
  PendingRead pendingRead_{};  // the next read, until it is posted
  size_t readBytes_ = 0;       // of the last read
};

}  // namespace rdma::verbs
#endif
