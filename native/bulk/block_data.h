// Reads common.BlockData (`0a length envelope` for each envelope) without copying it:
// `BlockDataReader` of bulk.ts.
#pragma once

#include "../bytes.h"

namespace bulk {

/// The number of envelopes; −1 if the data is malformed.
int64_t countEnvelopes(Bytes data);

/// Writes the SHA-256 of the concatenated envelopes; false if the data is malformed.
bool hashData(Bytes data, uint8_t* digest);

/// Writes the envelope IDs, 32 bytes each; false if an envelope is not canonical.
bool readEnvelopeIds(Bytes data, uint8_t* envelopeIds);

/// Writes the number of envelopes, the number of different creators, and then offset and length of
/// each creator in `data`. If `words` has no room for all, their number is one more than fit. False if
/// an envelope is not canonical. An envelope with malformed headers has no creator.
bool findCreators(Bytes data, std::span<uint32_t> words);

}  // namespace bulk
