#include "link-keys.h"

#include <sys/mman.h>

#include <cstring>
#include <new>

namespace rdma {

namespace {

MacKeys keysFrom(std::span<const std::byte, macKeysBytes> bytes) {
  static_assert(ringCount == 3);
  return {
      Mac(bytes.subspan<0, 32>()),
      {Mac(bytes.subspan<32, 32>()), Mac(bytes.subspan<64, 32>()), Mac(bytes.subspan<96, 32>())}};
}

}  // namespace

LinkKeysPtr makeLinkKeys(std::span<const std::byte, macKeysBytes> sending,
                         std::span<const std::byte, macKeysBytes> receiving) {
  void* memory =
      ::mmap(nullptr, sizeof(LinkKeys), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (memory == MAP_FAILED) return nullptr;
  // Best effort: the limit on locked memory may be used up.
  ::mlock(memory, sizeof(LinkKeys));
  ::madvise(memory, sizeof(LinkKeys), MADV_DONTDUMP);
  ::madvise(memory, sizeof(LinkKeys), MADV_DONTFORK);
  return LinkKeysPtr(new (memory) LinkKeys{keysFrom(sending), keysFrom(receiving)});
}

void LinkKeysDeleter::operator()(LinkKeys* keys) const {
  ::explicit_bzero(static_cast<void*>(keys), sizeof(LinkKeys));
  ::munmap(keys, sizeof(LinkKeys));
}

}  // namespace rdma
