#include "assemble.h"

#include "../../rdma-binding/native/addon/sha256.h"
#include "block_data.h"

namespace bulk {
namespace {

uint8_t* writeFramed(uint8_t* to, Bytes envelope) {
  *to++ = dataTag;
  size_t length = envelope.size();
  for (; length >= 0x80; length >>= 7) *to++ = static_cast<uint8_t>(length | 0x80);
  *to++ = static_cast<uint8_t>(length);
  copy(to, envelope);
  return to + envelope.size();
}

/// Computes the data hash. Adjacent envelopes are hashed in one call. If the block consists of one
/// whole batch, the known hash of the batch is used instead.
class DataHash {
 public:
  void add(Bytes envelope) {
    if (run_.data() + run_.size() != envelope.data()) flush();
    run_ = run_.empty() ? envelope : Bytes(run_.data(), run_.size() + envelope.size());
  }

  void finish(std::span<const EncodedBatch> batches, uint8_t* hash) {
    for (const EncodedBatch& batch : batches) {
      if (!hashed_ && !run_.empty() && run_.data() == batch.envelopes.data() &&
          run_.size() == batch.envelopes.size()) {
        return copy(hash, batch.envelopesHash);
      }
    }
    flush();
    sha256_.finish(hash);
  }

 private:
  void flush() {
    hashed_ = hashed_ || !run_.empty();
    sha256_.update(run_);
    run_ = {};
  }

  addon::Sha256 sha256_;
  Bytes run_;  // contiguous envelopes that are not hashed yet
  bool hashed_ = false;
};

}  // namespace

bool EncodedBatch::isConsistent() const {
  if (lengths.size() % 4 != 0 || envelopeIds.size() != count() * envelopeIdBytes) return false;
  if (envelopesHash.size() != envelopeIdBytes) return false;
  uint64_t sum = 0;
  for (size_t i = 0; i < count(); i++) sum += length(i);
  return sum == envelopes.size();
}

bool assemble(std::span<const EncodedBatch> batches, EnvelopeIdTable& seen, uint32_t block,
              AssembledBlock& into) {
  DataHash dataHash;
  uint8_t* data = into.data;
  uint32_t count = 0;
  bool fits = true;
  for (const EncodedBatch& batch : batches) {
    const uint8_t* next = batch.envelopes.data();
    size_t row = 0;
    seen.forEach(batch.envelopeIds, [&](const uint8_t* envelopeId, uint32_t hash) {
      const Bytes envelope(next, batch.length(row++));
      next += envelope.size();
      const auto inserted = seen.insert(envelopeId, hash, {block, count});
      if (inserted == EnvelopeIdTable::Inserted::added) {
        data = writeFramed(data, envelope);
        dataHash.add(envelope);
        std::memcpy(into.envelopeIds + envelopeIdBytes * count++, envelopeId, envelopeIdBytes);
      }
      fits = inserted != EnvelopeIdTable::Inserted::full;
      return fits;
    });
    if (!fits) break;
  }
  if (!fits) {
    seen.remove({into.envelopeIds, envelopeIdBytes * count});
    return false;
  }
  dataHash.finish(batches, into.dataHash);
  into.count = count;
  into.bytes = static_cast<size_t>(data - into.data);
  return true;
}

}  // namespace bulk
