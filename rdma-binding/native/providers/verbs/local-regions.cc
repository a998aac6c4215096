#include "local-regions.h"

#ifdef VERBATIM_HAS_VERBS
#include <cstdlib>

#include "../../rdma/token.h"

namespace rdma::verbs {

Result<Region> LocalRegions::open(const Library& verbs, ibv_pd* domain, uint64_t bytes,
                                  Rights rights) noexcept {
  if (bytes == 0 || bytes > regionBytesMax || count_ == regionsMax) {
    return Failure{Code::badArgument, "invalid region size, or too many regions"};
  }
  Result<RegionToken> made = makeToken(bytes, rights);
  if (!made) return made.failure();
  const RegionToken& token = *made;
  Pages memory(bytes);
  if (!memory) return systemFailure("map memory for a region");
  const int remote = rights == Rights::write ? IBV_ACCESS_REMOTE_WRITE : IBV_ACCESS_REMOTE_READ;
  Registration registration = Registration::forPeer(verbs, domain, memory.span(), remote);
  if (!registration) {
    return systemFailure("register memory (the limit on locked memory may be too low)");
  }
  Entry& next = entries_[count_++];
  next.token = token;
  next.memory = std::move(memory);
  next.registration = std::move(registration);
  return Region{token, next.memory.get()};
}

RegionBody LocalRegions::offer() const noexcept {
  const Entry& last = entries_[count_ - 1];
  return {last.token, last.registration.remoteKey()};
}

bool LocalRegions::set(const MarksBody& marks) noexcept {
  for (size_t i = 0; i < count_ && !isFenced_; ++i) {
    Entry& entry = entries_[i];
    if (entry.token.key != marks.key || entry.token.rights != Rights::write) continue;
    entry.marks = marks.marks;
    return true;
  }
  return false;
}

uint64_t LocalRegions::readMark(const Region& region, unsigned mark) const noexcept {
  for (size_t i = 0; i < count_; ++i) {
    if (entries_[i].memory.get() == region.memory && mark < marksMax)
      return entries_[i].marks[mark];
  }
  return 0;
}

void LocalRegions::fence() noexcept {
  isFenced_ = true;
  for (Entry& entry : entries_) {
    // The NIC could still write to this memory: abort.
    if (!entry.registration.deregister()) ::abort();
    entry.marks = {};
  }
}

}  // namespace rdma::verbs
#endif
