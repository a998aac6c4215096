#include "scanner.h"

#include "../../rdma-binding/native/addon/sha256.h"

namespace bulk {
namespace {

constexpr int32_t noWriter = -1;
constexpr uint64_t typeMessage = 0;
constexpr uint64_t typeEndorserTransaction = 3;

}  // namespace

void writeEnvelopeId(Bytes envelope, const Headers& headers, uint8_t* envelopeId) {
  addon::Sha256 sha256;
  if (headers.nonce.empty() || headers.creator.empty()) {
    sha256.update(envelope);
  } else {
    sha256.update(headers.nonce);
    sha256.update(headers.creator);
  }
  sha256.finish(envelopeId);
}

int64_t Scanner::scanList(Bytes list, const Columns& into) const {
  if (list.size() > UINT32_MAX) return -1;
  const uint8_t* at = list.data();
  const uint8_t* const end = at + list.size();
  size_t row = 0;
  for (; at != end; row++) {
    Bytes envelope;
    if (row == into.rowsMax || !readDelimited(at, end, envelope)) return -1;
    fillRow(list, envelope, row, into);
  }
  return static_cast<int64_t>(row);
}

int64_t Scanner::scanBatch(Bytes lengths, Bytes envelopes, const Columns& into) const {
  const size_t rows = lengths.size() / 4;
  if (envelopes.size() > UINT32_MAX || lengths.size() % 4 != 0 || rows > into.rowsMax) return -1;
  size_t at = 0;
  for (size_t row = 0; row < rows; row++) {
    const uint32_t length = wordAt(lengths.data() + 4 * row);
    if (length > envelopes.size() - at) return -1;
    fillRow(envelopes, envelopes.subspan(at, length), row, into);
    at += length;
  }
  return at == envelopes.size() ? static_cast<int64_t>(rows) : -1;
}

void Scanner::fillRow(Bytes all, Bytes bytes, size_t row, const Columns& into) const {
  Envelope envelope;
  Headers headers;
  int32_t writer = noWriter;
  const ValidationCode code = validate(bytes, envelope, headers, writer);
  into.code[row] = static_cast<uint8_t>(code);
  into.offset[row] = static_cast<uint32_t>(bytes.data() - all.data());
  into.length[row] = static_cast<uint32_t>(bytes.size());
  into.writer[row] = writer;
  // The row of an invalid envelope has only code, offset and length.
  const bool isValid = code == ValidationCode::valid;
  if (!isValid) envelope = {};
  if (into.envelopeId) {
    uint8_t* const envelopeId = into.envelopeId + envelopeIdBytes * row;
    if (isValid) writeEnvelopeId(bytes, headers, envelopeId);
    else std::memset(envelopeId, 0, envelopeIdBytes);
  }
  const auto offset = [&](Bytes part) {
    return part.empty() ? 0 : static_cast<uint32_t>(part.data() - all.data());
  };
  into.payloadOffset[row] = offset(envelope.payload);
  into.payloadLength[row] = static_cast<uint32_t>(envelope.payload.size());
  into.signatureOffset[row] = offset(envelope.signature);
  into.signatureLength[row] = static_cast<uint32_t>(envelope.signature.size());
}

ValidationCode Scanner::validate(Bytes bytes, Envelope& envelope, Headers& headers,
                                 int32_t& writer) const {
  if (!readEnvelope(bytes, envelope)) return ValidationCode::badEnvelope;
  if (!readHeaders(envelope.payload, headers)) return ValidationCode::badPayload;
  if (text(headers.channel) != channel_) return ValidationCode::wrongChannel;
  if (bytes.size() > envelopeBytesMax_) return ValidationCode::tooLarge;
  if (headers.type != typeMessage && headers.type != typeEndorserTransaction) {
    return ValidationCode::wrongType;
  }
  if (anyone_) return ValidationCode::valid;
  const auto found = writers_.find(text(headers.creator));
  if (found == writers_.end()) return ValidationCode::notAWriter;
  writer = found->second;
  return ValidationCode::valid;
}

}  // namespace bulk
