// Local memory that one peer may access through the NIC.
#pragma once

#include "../../rdma/region-table.h"
#include "frames.h"
#include "registered-memory.h"

#ifdef VERBATIM_HAS_VERBS

namespace rdma::verbs {

class LocalRegions {
 public:
  Result<Region> open(const Library& verbs, ibv_pd* domain, uint64_t bytes, Rights rights) noexcept;
  bool isEmpty() const noexcept { return entries_.isEmpty(); }

  /** The offer of the newest region, to be sent to the peer. */
  RegionBody offer() const noexcept;
  /** Returns false if the peer may not set these marks. */
  bool set(const MarksBody& marks) noexcept;
  uint64_t readMark(const Region& region, unsigned mark) const noexcept;
  void fence() noexcept;

 private:
  struct Entry {
    RegionToken token;
    Pages memory;
    Registration registration;  // destroyed first
    Marks marks{};
  };

  RegionTable<Entry> entries_;
  bool isFenced_ = false;
};

}  // namespace rdma::verbs
#endif
