// Validates envelopes by one rule, and fills one row of columns for each: `Scanner` and `Columns`
// of bulk.ts.
#pragma once

#include <string>
#include <string_view>
#include <unordered_map>

#include "envelope.h"

namespace bulk {

/// Each column has `rowsMax` rows.
struct Columns {
  size_t rowsMax;
  uint8_t* code;
  uint32_t* offset;
  uint32_t* length;
  uint8_t* envelopeId;  // null if no IDs are wanted
  int32_t* writer;
  uint32_t* payloadOffset;
  uint32_t* payloadLength;
  uint32_t* signatureOffset;
  uint32_t* signatureLength;
};

/// Writes the envelope ID, 32 bytes.
void writeEnvelopeId(Bytes envelope, const Headers& headers, uint8_t* envelopeId);

class Scanner {
 public:
  Scanner(std::string channel, uint32_t envelopeBytesMax, bool anyone)
      : channel_(std::move(channel)), envelopeBytesMax_(envelopeBytesMax), anyone_(anyone) {}

  /// Adds the next writer of the rule. Of equal writers, the first one counts.
  void addWriter(Bytes writer) { writers_.emplace(text(writer), writerCount_++); }

  /// Returns the number of rows, or −1 if the bytes cannot be split or have more than `rowsMax`
  /// envelopes.
  int64_t scanList(Bytes list, const Columns& into) const;
  int64_t scanBatch(Bytes lengths, Bytes envelopes, const Columns& into) const;

 private:
  struct Hash {
    using is_transparent = void;  // look-ups by views, without creating strings
    size_t operator()(std::string_view text) const { return std::hash<std::string_view>()(text); }
  };

  void fillRow(Bytes all, Bytes envelope, size_t row, const Columns& into) const;
  ValidationCode validate(Bytes bytes, Envelope& envelope, Headers& headers, int32_t& writer) const;

  const std::string channel_;
  const uint32_t envelopeBytesMax_;
  const bool anyone_;
  int32_t writerCount_ = 0;
  std::unordered_map<std::string, int32_t, Hash, std::equal_to<>> writers_;
};

}  // namespace bulk
