#include "segment.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/vfs.h>

namespace rdma::shm {

namespace {

// Linux has these since 5.1 and 6.3; the headers of the C library may be older.
constexpr int sealFutureWrite = 0x0010;
constexpr unsigned noExecSeal = 0x0008;
constexpr long tmpfsMagic = 0x01021994;

/**
 * True if access to the memory cannot fail: it is sealed against shrinking, and does not consist of
 * huge pages, which can run out.
 */
bool isSafe(int descriptor, size_t bytes) {
  struct stat status;
  struct statfs system;
  const int seals = ::fcntl(descriptor, F_GET_SEALS);
  return seals >= 0 && (seals & F_SEAL_SHRINK) != 0 && ::fstat(descriptor, &status) == 0 &&
         static_cast<size_t>(status.st_size) == bytes && ::fstatfs(descriptor, &system) == 0 &&
         system.f_type == tmpfsMagic;
}

}  // namespace

void Segment::Unmap::operator()(std::byte* memory) const { ::munmap(memory, bytes); }

Result<Segment> Segment::map(Descriptor descriptor, size_t bytes, int protection) {
  void* memory = ::mmap(nullptr, bytes, protection, MAP_SHARED, descriptor.get(), 0);
  if (memory == MAP_FAILED) return systemFailure("map shared memory");
  ::madvise(memory, bytes, MADV_DONTFORK);
  Segment segment;
  segment.descriptor_ = std::move(descriptor);
  segment.memory_ = {static_cast<std::byte*>(memory), Unmap{bytes}};
  return segment;
}

Result<Segment> Segment::create(size_t bytes, Rights rights) {
  int descriptor = ::memfd_create("verbatim", MFD_CLOEXEC | MFD_ALLOW_SEALING | noExecSeal);
  if (descriptor < 0) descriptor = ::memfd_create("verbatim", MFD_CLOEXEC | MFD_ALLOW_SEALING);
  if (descriptor < 0) return systemFailure("create shared memory");
  Descriptor owned(descriptor);
  if (::ftruncate(descriptor, static_cast<off_t>(bytes)) != 0)
    return systemFailure("resize shared memory");
  Result<Segment> mapped = map(std::move(owned), bytes, PROT_READ | PROT_WRITE);
  if (!mapped) return mapped;
  // The local writable mapping exists already, and this seal prevents any other.
  const int seals = F_SEAL_SHRINK | F_SEAL_GROW | (rights == Rights::read ? sealFutureWrite : 0);
  if (::fcntl(descriptor, F_ADD_SEALS, seals | F_SEAL_SEAL) != 0)
    return systemFailure("seal shared memory");
  return mapped;
}

Result<Segment> Segment::adopt(Descriptor descriptor, size_t bytes, Rights rights) {
  if (!isSafe(descriptor.get(), bytes)) {
    return Failure{Code::accessDenied, "the peer's memory is not sealed or has the wrong size"};
  }
  return map(std::move(descriptor), bytes,
             rights == Rights::write ? PROT_READ | PROT_WRITE : PROT_READ);
}

void Segment::detach() {
  if (memory_ == nullptr) return;
  const int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED | MAP_NORESERVE;
  const size_t bytes = memory_.get_deleter().bytes;
  if (::mmap(memory(), bytes, PROT_READ | PROT_WRITE, flags, -1, 0) == MAP_FAILED) {
    // The kernel has no memory for the new mapping. The peer could still access the old one: abort.
    ::abort();
  }
  descriptor_ = Descriptor();
}

}  // namespace rdma::shm
