// Zeroed memory in whole pages. The kernel allocates each page at its first use, and gets all back at
// the end, so the rings of an idle channel cost nothing. `calloc` would clear memory that it reuses.
#pragma once

#include <sys/mman.h>

#include <cstddef>
#include <span>
#include <utility>

#if __has_include(<sanitizer/asan_interface.h>)
#include <sanitizer/asan_interface.h>
#else
#define ASAN_POISON_MEMORY_REGION(address, bytes)
#define ASAN_UNPOISON_MEMORY_REGION(address, bytes)
#endif

namespace rdma {

class Pages {
 public:
  Pages() noexcept = default;
  /** The result is false if memory is short. */
  explicit Pages(size_t bytes) noexcept : bytes_(bytes) {
    constexpr int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE;
    void* memory = ::mmap(nullptr, bytes + marginBytes, PROT_READ | PROT_WRITE, flags, -1, 0);
    if (memory == MAP_FAILED) return;
    ::madvise(memory, bytes + marginBytes, MADV_DONTFORK);
    memory_ = static_cast<std::byte*>(memory);
    ASAN_POISON_MEMORY_REGION(memory_ + bytes, marginBytes);
  }
  Pages(Pages&& other) noexcept { *this = std::move(other); }
  Pages& operator=(Pages&& other) noexcept {
    std::swap(memory_, other.memory_);
    std::swap(bytes_, other.bytes_);
    return *this;
  }
  ~Pages() {
    if (memory_ == nullptr) return;
    ASAN_UNPOISON_MEMORY_REGION(memory_ + bytes_, marginBytes);
    ::munmap(memory_, bytes_ + marginBytes);
  }

  explicit operator bool() const noexcept { return memory_ != nullptr; }
  std::byte* get() const noexcept { return memory_; }
  std::span<std::byte> span() const noexcept { return {memory_, bytes_}; }

 private:
  /** Unused, so that AddressSanitizer detects an access past the end. */
  static constexpr size_t marginBytes = 4096;

  std::byte* memory_ = nullptr;
  size_t bytes_ = 0;
};

}  // namespace rdma
