#include "ring.h"

#include <algorithm>
#include <cstring>

namespace rdma {

namespace {

/** The bytes that a record's tag covers. */
struct MacInput {
  std::byte header[offsetof(RecordHeader, tag)];
  Digest hash1;
  Digest hash2;
};
static_assert(sizeof(MacInput) == 112);

MacInput macInputOf(const RecordHeader& header, const Digest& hash1, const Digest& hash2) {
  MacInput content;
  std::memcpy(content.header, &header, sizeof content.header);
  content.hash1 = hash1;
  content.hash2 = hash2;
  return content;
}

}  // namespace

void hash(RecordContent& content, Bytes knownHash2) {
  content.hash1 = Sha256().update(content.bytes.first(content.split)).digest();
  if (!readValue(knownHash2, content.hash2))
    content.hash2 = Sha256().update(content.bytes.subspan(content.split)).digest();
}

void RingWriter::writeWrapped(uint64_t position, Bytes bytes) {
  const uint64_t offset = position & (ringBytes_ - 1);
  const size_t first = std::min<uint64_t>(bytes.size(), ringBytes_ - offset);
  if (first > 0) remote_.write(ringOffset_ + offset, bytes.data(), first);
  if (first < bytes.size()) remote_.write(ringOffset_, bytes.data() + first, bytes.size() - first);
}

void RingWriter::write(const RecordContent& content) {
  RecordHeader header{};
  header.length = static_cast<uint32_t>(content.bytes.size());
  header.split = content.split;
  header.position = written_;
  std::ranges::copy(content.words, header.words);
  const MacInput macInput = macInputOf(header, content.hash1, content.hash2);
  std::ranges::copy(mac_.tag(asBytes(macInput)), header.tag);

  writeWrapped(written_, asBytes(header));
  writeWrapped(written_ + sizeof header, content.bytes);
  written_ += recordBytes(header.length);
}

bool RingWriter::updateCredit(uint64_t consumed) {
  if (consumed < consumed_ || consumed > written_) return false;
  consumed_ = consumed;
  return true;
}

void RingReader::copyWrapped(uint64_t position, std::byte* to, size_t count) const {
  const uint64_t offset = position & (ringBytes_ - 1);
  const size_t first = std::min<uint64_t>(count, ringBytes_ - offset);
  local_.copy(ringOffset_ + offset, to, first);
  local_.copy(ringOffset_, to + first, count - first);
}

RingReader::Next RingReader::next(RecordHeader& header) {
  const uint64_t unread = unreadBytes();
  if (unread == 0) return Next::none;
  if (unread < sizeof header || unread > ringBytes_) return Next::broken;
  copyWrapped(position_, reinterpret_cast<std::byte*>(&header), sizeof header);
  const bool isValid = header.position == position_ && header.length <= recordBytesMax(ringId_) &&
                       header.split <= header.length && recordBytes(header.length) <= unread;
  return isValid ? Next::record : Next::broken;
}

bool RingReader::readRecord(const RecordHeader& header, std::byte* to, Digest& hash1,
                            Digest& hash2) {
  // Copy in chunks, so that the payload is hashed while it is in the CPU cache.
  constexpr size_t chunkBytes = 16 << 10;
  Sha256 hash;
  size_t readSoFar = 0;
  const auto readUpTo = [&](size_t end) {
    while (readSoFar < end) {
      const size_t count = std::min(chunkBytes, end - readSoFar);
      copyWrapped(position_ + sizeof header + readSoFar, to + readSoFar, count);
      hash.update({to + readSoFar, count});
      readSoFar += count;
    }
  };
  readUpTo(header.split);
  hash1 = hash.digest();
  hash = Sha256();
  readUpTo(header.length);
  hash2 = hash.digest();
  if (!mac_.verify(asBytes(macInputOf(header, hash1, hash2)), header.tag)) return false;
  position_ += recordBytes(header.length);
  return true;
}

}  // namespace rdma
