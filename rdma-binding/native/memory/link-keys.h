// The MAC keys of one connection. Their memory is locked as far as the limit allows, excluded from
// forks and core dumps, and wiped when the connection ends.
#pragma once

#include <memory>
#include <span>

#include "layout.h"
#include "mac.h"

namespace rdma {

/** Keys of one direction: one for the board and one for each ring. */
struct MacKeys {
  Mac board;
  std::array<Mac, ringCount> rings;
};

constexpr size_t macKeysBytes =
    32 * (1 + ringCount);  // of one direction, in the order of `MacKeys`

struct LinkKeys {
  MacKeys sending;
  MacKeys receiving;
};

struct LinkKeysDeleter {
  void operator()(LinkKeys* keys) const;
};
using LinkKeysPtr = std::unique_ptr<LinkKeys, LinkKeysDeleter>;

/** Returns null if memory is short. */
LinkKeysPtr makeLinkKeys(std::span<const std::byte, macKeysBytes> sending,
                         std::span<const std::byte, macKeysBytes> receiving);

}  // namespace rdma
