// Measures an RDMA NIC for `verbatim server rdma check`: its limits, and the time that it takes to
// register memory.
#pragma once

#include <array>

#include "../../rdma/result.h"

namespace rdma::verbs {

struct NicReport {
  uint64_t queuePairsMax;
  uint64_t memoryRegionsMax;
  /** True if a key can be bound to one connection. */
  bool hasMemoryWindows;
  struct Cost {
    uint64_t bytes;
    double microseconds;
  };
  /** Time to register memory that was not accessed before. */
  std::array<Cost, 4> registrationCosts;
};

/** Opens and measures the NIC with this name, or returns the reason why that is not possible. */
Result<NicReport> probe(const std::string& name);

}  // namespace rdma::verbs
