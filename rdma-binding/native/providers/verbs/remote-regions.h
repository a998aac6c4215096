// Memory that one peer has granted to this side. Writes go to a mirror, from which the NIC sends
// them.
#pragma once

#include "local-regions.h"
#include "queue-pair.h"

#ifdef VERBATIM_HAS_VERBS

namespace rdma::verbs {

class RemoteRegions {
 public:
  explicit RemoteRegions(const Library& verbs) noexcept : verbs_(verbs) {}

  /** Returns false if the offer is invalid. */
  bool add(const RegionBody& offer) noexcept;

  Code write(ibv_pd* domain, uint64_t key, uint64_t offset,
             std::span<const std::byte> bytes) noexcept;
  Code publish(uint64_t key, unsigned mark, uint64_t value) noexcept;
  Code read(const QueuePair& queuePair, uint64_t key, uint64_t offset, size_t bytes) noexcept;
  std::span<const std::byte> readResult(const QueuePair& queuePair) const noexcept;

  /** Posts the next read or write that waits. Returns false if there is none. */
  bool sendNext(QueuePair& queuePair, bool urgent) noexcept;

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

  bool openMirror(ibv_pd* domain, Entry& entry) noexcept;
  /** True until the last read is complete. */
  bool isReading(const QueuePair& queuePair) const noexcept {
    return pendingRead_.bytes > 0 || queuePair.isReading();
  }

  const Library& verbs_;
  RegionTable<Entry> entries_;
  Pages readBuffer_;  // destination of reads
  Registration readRegistration_;
  PendingRead pendingRead_{};  // the next read, until it is posted
  size_t readBytes_ = 0;       // of the last read
};

}  // namespace rdma::verbs
#endif
