// Access to shared memory: writes to the peer's regions go through the endpoint, and bytes of local
// regions are copied before they are used.
#pragma once

#include <cstring>

#include "../rdma/provider.h"

namespace rdma {

/** A region of the peer that this side may write. */
struct RemoteRegion {
  Endpoint& endpoint;
  uint64_t key;

  void write(uint64_t offset, const void* bytes, size_t count) const {
    endpoint.write(key, offset, {static_cast<const std::byte*>(bytes), count});
  }
  void publish(unsigned mark, uint64_t value) const { endpoint.publish(key, mark, value); }
};

/** A local region, which the peer may change at any moment. */
struct LocalRegion {
  const Endpoint& endpoint;
  Region region;

  /**
   * The barrier keeps the compiler from reading the region again in place of the copy: the bytes
   * used would not be those that were checked (double fetch).
   */
  void copy(uint64_t offset, void* to, size_t count) const {
    std::memcpy(to, region.memory + offset, count);
    asm volatile("" : : "r"(to) : "memory");
  }
  uint64_t readMark(unsigned mark) const { return endpoint.readMark(region, mark); }
};

}  // namespace rdma
