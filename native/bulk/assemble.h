// Assembles the batches of one decision into the data of a block: `assemble` of bulk.ts.
#pragma once

#include "envelope_id_table.h"

namespace bulk {

/// A decided batch: `EncodedBatch` of bulk.ts.
struct EncodedBatch {
  Bytes lengths;
  Bytes envelopes;
  Bytes envelopeIds;
  Bytes envelopesHash;

  size_t count() const { return lengths.size() / 4; }
  uint32_t length(size_t row) const { return wordAt(lengths.data() + 4 * row); }
  /// True if the sizes of the four fields match. `assemble` requires it.
  bool isConsistent() const;
};

/// Tag and length in front of one envelope.
constexpr size_t framingBytesMax = 6;

struct AssembledBlock {
  // Input: buffers for all envelopes of the batches with framing, for 32 bytes per envelope, and
  // for 32 bytes.
  uint8_t* data;
  uint8_t* envelopeIds;
  uint8_t* dataHash;
  // Output.
  uint32_t count = 0;
  size_t bytes = 0;
};

/// Returns false, and leaves `seen` unchanged, if `seen` is full.
[[nodiscard]] bool assemble(std::span<const EncodedBatch> batches, EnvelopeIdTable& seen,
                            uint32_t block, AssembledBlock& into);

}  // namespace bulk
