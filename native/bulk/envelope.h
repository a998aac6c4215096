// Parses one common.Envelope as specified at the top of ledger/envelope.ts. Tests compare this
// implementation with the one there.
#pragma once

#include "../bytes.h"

namespace bulk {

/// `validationCodes` in bulk.ts.
enum class ValidationCode : uint8_t {
  valid = 0,
  badEnvelope = 1,
  badPayload = 2,
  wrongChannel = 3,
  tooLarge = 4,
  wrongType = 5,
  notAWriter = 6,
};

/// Views of the parsed envelope.
struct Envelope {
  Bytes payload;
  Bytes signature;
};

struct Headers {
  uint64_t type;
  Bytes channel;
  Bytes creator;
  Bytes nonce;
};

/// `readVarint` for varints of more than one byte.
[[nodiscard]] bool readLongVarint(const uint8_t*& at, const uint8_t* end, uint64_t& value);

/// Reads the varint at `at` and advances past it; false if there is none or it is not minimal.
[[nodiscard]] inline bool readVarint(const uint8_t*& at, const uint8_t* end, uint64_t& value) {
  if (at != end && at[0] < 0x80) {
    value = *at++;
    return true;
  }
  // Most other lengths in an envelope take two bytes.
  if (end - at < 2 || at[1] == 0 || at[1] >= 0x80) return readLongVarint(at, end, value);
  value = (at[0] & 0x7fu) | uint64_t{at[1]} << 7;
  at += 2;
  return true;
}

/// Reads a length and that many bytes, and advances past them.
[[nodiscard]] inline bool readDelimited(const uint8_t*& at, const uint8_t* end, Bytes& part) {
  uint64_t length;
  if (!readVarint(at, end, length) || length > static_cast<size_t>(end - at)) return false;
  part = Bytes(at, length);
  at += length;
  return true;
}

[[nodiscard]] bool readEnvelope(Bytes bytes, Envelope& envelope);

[[nodiscard]] bool readHeaders(Bytes payload, Headers& headers);

}  // namespace bulk
