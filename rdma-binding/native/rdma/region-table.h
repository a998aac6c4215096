// The regions that one side of a connection has granted, with the check of key, rights and bounds
// that each access must pass. `Entry` has a `token`, and what its provider needs for the region.
#pragma once

#include <sys/random.h>

#include <array>

#include "provider.h"

namespace rdma {

template <typename Entry>
class RegionTable {
 public:
  /** True if there is room for this region, and its size and rights are valid. */
  bool admits(const RegionToken& token) const {
    const bool isKnown = token.rights == Rights::write || token.rights == Rights::read;
    return isKnown && token.bytes > 0 && token.bytes <= regionBytesMax && count_ < regionsMax;
  }

  /** A token with a random key, for a local region that may be added next. */
  Result<RegionToken> makeToken(uint64_t bytes, Rights rights) const {
    RegionToken token{0, bytes, rights};
    if (!admits(token)) {
      return Failure{Code::badArgument, "invalid region size, or too many regions"};
    }
    if (::getrandom(&token.key, sizeof token.key, 0) != sizeof token.key) {
      return systemFailure("generate a region key");
    }
    return token;
  }

  /** The caller has checked `admits`, and fills the rest of the entry. */
  Entry& add(const RegionToken& token) {
    entries_[count_].token = token;
    return entries_[count_++];
  }

  /** Null unless the region has this key and these rights, and contains the range. */
  Entry* find(uint64_t key, Rights rights, uint64_t offset = 0, uint64_t bytes = 0) {
    for (Entry& entry : all()) {
      const RegionToken& token = entry.token;
      if (token.key != key || token.rights != rights) continue;
      const bool isInside = bytes <= token.bytes && offset <= token.bytes - bytes;
      return isInside ? &entry : nullptr;
    }
    return nullptr;
  }

  /** `Endpoint::publish`, for entries with a `mirror`. */
  Code publish(uint64_t key, unsigned mark, uint64_t value) {
    if (mark >= marksMax) return Code::badArgument;
    Entry* entry = find(key, Rights::write);
    if (entry == nullptr) return Code::accessDenied;
    entry->mirror.publish(mark, value);
    return Code::ok;
  }

  /** `Endpoint::readMark`, for entries with `memory` and `marks`. */
  uint64_t readMark(const Region& region, unsigned mark) const {
    for (const Entry& entry : all()) {
      if (entry.memory.get() == region.memory && mark < marksMax) return entry.marks[mark];
    }
    return 0;
  }

  /** In the order in which they were added. */
  std::span<Entry> all() { return {entries_.data(), count_}; }
  std::span<const Entry> all() const { return {entries_.data(), count_}; }
  bool isEmpty() const { return count_ == 0; }

 private:
  std::array<Entry, regionsMax> entries_;
  size_t count_ = 0;
};

}  // namespace rdma
