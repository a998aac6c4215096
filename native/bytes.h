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
using Digest = std::span<uint8_t, 32>;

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

}  // namespace bulk
