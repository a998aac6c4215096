// Reads common.BlockData (`0a length envelope` for each envelope) without copying it:
// `BlockDataReader` of bulk.ts.
#pragma once

#include "envelope.h"

namespace bulk {

constexpr uint8_t dataTag = 0x0a;             // common.BlockData.data
constexpr size_t envelopesLimit = 131'072;  // `blockEnvelopesLimit` in ledger/block.ts

/// Calls `take` with each envelope. Returns false if `take` does, or if the data is malformed.
template <typename Take>
bool forEachEnvelope(Bytes data, Take take) {
  const uint8_t* at = data.data();
  const uint8_t* const end = at + data.size();
  for (size_t count = 0; at != end; count++) {
    if (count == envelopesLimit || *at++ != dataTag) return false;
    Bytes envelope;
    if (!readDelimited(at, end, envelope) || !take(envelope)) return false;
  }
  return true;
}

/// The number of envelopes; −1 if the data is malformed.
int64_t countEnvelopes(Bytes data);

/// Writes the SHA-256 of the concatenated envelopes; false if the data is malformed.
bool hashData(Bytes data, Digest digest);

/// Writes the envelope IDs, 32 bytes each; false if an envelope is not canonical.
bool readEnvelopeIds(Bytes data, uint8_t* envelopeIds);

/// Writes the number of envelopes, the number of different creators, and then offset and length of
/// each creator in `data`. If `words` has no room for all, their number is one more than fit. False if
/// an envelope is not canonical. An envelope with malformed headers has no creator.
bool findCreators(Bytes data, std::span<uint32_t> words);

}  // namespace bulk
