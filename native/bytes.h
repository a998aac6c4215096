// A view of bytes, and helpers to read words and text from it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>
#include <string_view>

namespace bulk {

using Bytes = std::span<const uint8_t>;

constexpr size_t envelopeIdBytes = 32;

/// The little-endian u32 at `at`, which need not be aligned. The caller has checked the bounds.
inline uint32_t wordAt(const uint8_t* at) {
  return at[0] | uint32_t{at[1]} << 8 | uint32_t{at[2]} << 16 | uint32_t{at[3]} << 24;
}

inline std::string_view text(Bytes bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

/// std::memcpy that accepts an empty view, whose pointer may be null.
inline void copy(uint8_t* to, Bytes from) {
  if (!from.empty()) std::memcpy(to, from.data(), from.size());
}

/// For a loop over the small parts of a large buffer: asks for the bytes that it reaches a few parts
/// after this one. The processor does not look that far ahead by itself, and ignores an invalid address.
/// It must be inlined: GCC takes it for a function without effect, and would drop the call.
[[gnu::always_inline]] inline void prefetchBeyond(const uint8_t* part, size_t partBytes) {
  constexpr size_t distance = 2048, lineBytes = 64;
  const uintptr_t ahead = reinterpret_cast<uintptr_t>(part) + distance;
  for (size_t at = 0; at < std::min(partBytes, distance); at += lineBytes)
    __builtin_prefetch(reinterpret_cast<const void*>(ahead + at));
}

}  // namespace bulk
