#include "block_data.h"

#include "../../rdma-binding/native/addon/sha256.h"
#include "scanner.h"

namespace bulk {

int64_t countEnvelopes(Bytes data) {
  int64_t count = 0;
  const bool isData = forEachEnvelope(data, [&](Bytes) { return ++count > 0; });
  return isData ? count : -1;
}

bool hashData(Bytes data, Digest digest) {
  addon::Sha256 sha256;
  const bool isData = forEachEnvelope(data, [&](Bytes envelope) {
    sha256.update(envelope);
    return true;
  });
  sha256.finish(digest.data());
  return isData;
}

bool readEnvelopeIds(Bytes data, uint8_t* envelopeIds) {
  return forEachEnvelope(data, [&](Bytes bytes) {
    Envelope envelope;
    Headers headers;
    if (!readEnvelope(bytes, envelope)) return false;
    if (!readHeaders(envelope.payload, headers)) headers = {};
    writeEnvelopeId(bytes, headers, envelopeIds);
    envelopeIds += envelopeIdBytes;
    return true;
  });
}

bool findCreators(Bytes data, std::span<uint32_t> words) {
  const size_t creatorsMax = words.size() / 2 - 1;
  uint32_t count = 0, creators = 0;
  const auto isAt = [&](Bytes creator, uint32_t index) {
    return text(creator) == text(data.subspan(words[2 + 2 * index], words[3 + 2 * index]));
  };
  const bool isData = forEachEnvelope(data, [&](Bytes bytes) {
    count++;
    if (creators > creatorsMax) return true;
    Envelope envelope;
    if (!readEnvelope(bytes, envelope)) return false;
    Headers headers;
    if (!readHeaders(envelope.payload, headers)) return true;
    const Bytes creator = headers.creator;
    for (uint32_t known = 0; known < creators; known++)
      if (isAt(creator, known)) return true;
    const uint32_t added = creators++;
    if (creators > creatorsMax) return true;
    words[2 + 2 * added] = creator.empty() ? 0 : static_cast<uint32_t>(creator.data() - data.data());
    words[3 + 2 * added] = static_cast<uint32_t>(creator.size());
    return true;
  });
  words[0] = count;
  words[1] = creators;
  return isData;
}

}  // namespace bulk
