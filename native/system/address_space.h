// The system calls of `orderer/runtime/memory-layout.ts`, which gives the reasons. Neither function
// changes the content of any memory, so a call that fails costs only speed.
#pragma once

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cinttypes>
#include <cstdio>
#include <cstdlib>

#include "../../rdma-binding/native/addon/binding.h"

namespace bulk::addressSpace {

/// Maps the free parts of a range without access rights, which takes no memory.
inline void reserve(uint64_t from, uint64_t bytes) {
  constexpr uint64_t partBytesMin = uint64_t{4} << 30;
  void* wanted = reinterpret_cast<void*>(from);
  // Without MAP_FIXED, which would replace what is there.
  void* mapped = mmap(wanted, bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (mapped == MAP_FAILED) return;
  if (mapped == wanted) {
    madvise(mapped, bytes, MADV_DONTDUMP);
    return;
  }
  munmap(mapped, bytes);
  if (bytes <= partBytesMin) return;
  reserve(from, bytes / 2);
  reserve(from + bytes / 2, bytes / 2);
}

/// On x86-64, V8 proposes addresses below 2^46 for its pages. False, without an attempt, if the
/// process might need them. True does not mean that each part could be reserved.
inline bool reserveProposedAddresses() {
  constexpr uint64_t end = uint64_t{1} << 46;
  // The first part stays free for the heap of `malloc`, which follows the executable.
  constexpr uint64_t partBytes = end / 256;
  rlimit limit;
  if (getrlimit(RLIMIT_AS, &limit) != 0 || limit.rlim_cur != RLIM_INFINITY) return false;
  // The stack is at the top of the address space, which is smaller under an emulator.
  if (reinterpret_cast<uintptr_t>(&limit) < end + end / 2) return false;
  for (uint64_t from = partBytes; from < end; from += partBytes) reserve(from, partBytes);
  return true;
}

constexpr size_t pageBytes = 4 << 10;
constexpr size_t hugePageBytes = 2 << 20;

/// A huge page fills the gaps, so it is made only where three quarters of the pages are in use.
/// `pageMap` is /proc/self/pagemap. Not `mincore`, which systemd's filter `@system-service` forbids.
inline bool isDense(int pageMap, void* start) {
  uint64_t pages[hugePageBytes / pageBytes];
  const off_t offset = reinterpret_cast<uintptr_t>(start) / pageBytes * sizeof pages[0];
  if (pread(pageMap, pages, sizeof pages, offset) != ssize_t{sizeof pages}) return false;
  const auto isResident = [](uint64_t page) { return page >> 63; };
  const size_t used = std::ranges::count_if(pages, isResident);
  return 4 * used >= 3 * std::size(pages);
}

/// Returns the number of dense ranges that are huge pages afterwards.
inline uint32_t collapseDenseRanges() {
  constexpr int collapse = 25;  // MADV_COLLAPSE of Linux 6.1, which older headers lack
  if (sysconf(_SC_PAGESIZE) != pageBytes) return 0;
  FILE* maps = fopen("/proc/self/maps", "re");
  if (maps == nullptr) return 0;
  const int pageMap = open("/proc/self/pagemap", O_RDONLY | O_CLOEXEC);
  uint32_t count = 0;
  char* line = nullptr;
  for (size_t capacity = 0; getline(&line, &capacity, maps) > 0;) {
    uintptr_t from, to, inode;
    // Only private memory without a file, which excludes the regions of `shm`. Those of `verbs` are
    // pinned, and the kernel refuses to move pinned pages.
    const char* format = "%" SCNxPTR "-%" SCNxPTR " rw-p %*s %*s %" SCNuPTR;
    if (sscanf(line, format, &from, &to, &inode) != 3 || inode != 0) continue;
    for (uintptr_t page = (from - 1) / hugePageBytes + 1; page < to / hugePageBytes; page++) {
      void* start = reinterpret_cast<void*>(page * hugePageBytes);
      if (isDense(pageMap, start) && madvise(start, hugePageBytes, collapse) == 0) count++;
    }
  }
  free(line);
  if (pageMap >= 0) close(pageMap);
  fclose(maps);
  return count;
}

/// Runs in libuv's pool, because the kernel copies each range. Deletes itself.
class Collapser : public Napi::AsyncWorker {
 public:
  explicit Collapser(Napi::Env env) : AsyncWorker(env), result(env) {}
  void Execute() override { count_ = collapseDenseRanges(); }
  void OnOK() override { result.Resolve(Napi::Number::New(Env(), count_)); }

  const Napi::Promise::Deferred result;

 private:
  uint32_t count_ = 0;
};

inline Napi::Value makeHugePages(addon::Call& call) {
  auto* collapser = new Collapser(call.env());
  collapser->Queue();
  return collapser->result.Promise();
}

inline Napi::Object define(Napi::Env env) {
  Napi::Object exports = Napi::Object::New(env);
  addon::setFunction<reserveProposedAddresses>(exports, "reserveProposedAddresses");
  addon::setFunction<makeHugePages>(exports, "makeHugePages");
  return exports;
}

}  // namespace bulk::addressSpace
