#include "envelope.h"

namespace bulk {
namespace {

enum WireType : uint8_t { varint = 0, fixed64 = 1, bytes = 2, fixed32 = 5 };

struct Field {
  uint32_t number;
  uint8_t type;
  uint64_t value;        // value of a varint, else the number of `bytes`
  const uint8_t* bytes;  // null for a varint

  bool isBytes(Bytes& into) const {
    into = Bytes(bytes, value);
    return type == WireType::bytes;
  }
};

/// Calls `take` with each field of the message; `take` returns false for a wrong wire type. Returns
/// false if `take` does, or if the message is malformed.
template <typename Take>
bool readMessage(Bytes message, Take take) {
  const uint8_t* at = message.data();
  const uint8_t* const end = at + message.size();
  uint32_t last = 0;
  while (at != end) {
    uint64_t tag;
    if (!readVarint(at, end, tag) || tag > UINT32_MAX || tag >> 3 <= last) return false;
    last = static_cast<uint32_t>(tag >> 3);
    Field field{last, static_cast<uint8_t>(tag & 7), 0, nullptr};
    if (field.type == fixed64) {
      field.value = 8;
    } else if (field.type == fixed32) {
      field.value = 4;
    } else if ((field.type != varint && field.type != bytes) || !readVarint(at, end, field.value)) {
      return false;
    }
    if (field.type != varint) {
      if (field.value > static_cast<size_t>(end - at)) return false;
      field.bytes = at;
      at += field.value;
    }
    if (!take(field)) return false;
  }
  return true;
}

/// Reads `tag`, a length above 0, and that many bytes.
inline bool readPart(uint8_t tag, const uint8_t*& at, const uint8_t* end, Bytes& part) {
  return at != end && *at++ == tag && readDelimited(at, end, part) && !part.empty();
}

}  // namespace

bool readLongVarint(const uint8_t*& at, const uint8_t* end, uint64_t& value) {
  value = 0;
  for (unsigned shift = 0; shift < 70 && at != end; shift += 7) {
    const uint8_t byte = *at++;
    value |= uint64_t{byte & 0x7fu} << shift;
    if (byte < 0x80) return byte != 0 && (shift < 63 || byte == 1);
  }
  return false;
}

bool readEnvelope(Bytes bytes, Envelope& envelope) {
  const uint8_t* at = bytes.data();
  const uint8_t* const end = at + bytes.size();
  return readPart(0x0a, at, end, envelope.payload) &&
         readPart(0x12, at, end, envelope.signature) && at == end;
}

bool readHeaders(Bytes payload, Headers& headers) {
  headers = {};
  Bytes header, channelHeader, signatureHeader, unread;
  return readMessage(payload, [&](const Field& field) {
    if (field.number == 1) return field.isBytes(header);
    return field.number != 2 || field.isBytes(unread);  // data
  }) && readMessage(header, [&](const Field& field) {
    if (field.number == 1) return field.isBytes(channelHeader);
    return field.number != 2 || field.isBytes(signatureHeader);
  }) && readMessage(channelHeader, [&](const Field& field) {
    if (field.number == 1) {
      headers.type = field.value;
      return field.type == varint;
    }
    if (field.number == 4) return field.isBytes(headers.channel);
    return (field.number != 3 && field.number != 5) || field.isBytes(unread);  // timestamp, tx_id
  }) && readMessage(signatureHeader, [&](const Field& field) {
    if (field.number == 1) return field.isBytes(headers.creator);
    return field.number != 2 || field.isBytes(headers.nonce);
  });
}

}  // namespace bulk
