// Zeroed memory in whole pages. The kernel allocates each page at its first use, and gets all back at
// the end, so the rings of an idle channel cost nothing. `calloc` would clear memory that it reuses.
#pragma once

#include <sys/mman.h>

#include <cstddef>
#include <memory>
#include <span>

#if __has_include(<sanitizer/asan_interface.h>)
#include <sanitizer/asan_interface.h>
#else
#define ASAN_POISON_MEMORY_REGION(address, bytes)
#define ASAN_UNPOISON_MEMORY_REGION(address, bytes)
#endif

namespace rdma {

class Pages {
 public:
  Pages() = default;
  /** The result is false if memory is short. */
  explicit Pages(size_t bytes) {
    constexpr int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE;
    void* memory = ::mmap(nullptr, bytes + marginBytes, PROT_READ | PROT_WRITE, flags, -1, 0);
    if (memory == MAP_FAILED) return;
    ::madvise(memory, bytes + marginBytes, MADV_DONTFORK);
    memory_ = {static_cast<std::byte*>(memory), Unmap{bytes}};
    ASAN_POISON_MEMORY_REGION(get() + bytes, marginBytes);
  }

  explicit operator bool() const { return memory_ != nullptr; }
  std::byte* get() const { return memory_.get(); }
  std::span<std::byte> span() const { return {get(), memory_.get_deleter().bytes}; }

 private:
  /** Unused, so that AddressSanitizer detects an access past the end. */
  static constexpr size_t marginBytes = 4096;

  struct Unmap {
    size_t bytes;
    void operator()(std::byte* memory) const {
      ASAN_UNPOISON_MEMORY_REGION(memory + bytes, marginBytes);
      ::munmap(memory, bytes + marginBytes);
    }
  };

  std::unique_ptr<std::byte, Unmap> memory_;
};

}  // namespace rdma
