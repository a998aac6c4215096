#include "remote-regions.h"

#ifdef VERBATIM_HAS_VERBS
#include <algorithm>

namespace rdma::verbs {

namespace {

/**
 * The largest write. With all requests in progress, the NIC holds 1 MiB, and a vote waits behind no
 * more than that.
 */
constexpr size_t writeBytesMax = 32 << 10;

}  // namespace

bool RemoteRegions::add(const RegionBody& offer) {
  const auto& [token, rkey] = offer;
  if (!entries_.admits(token)) return false;
  entries_.add(token).rkey = static_cast<uint32_t>(rkey);
  return true;
}

/** Creates the mirror at the first write: regions that are never written cost no memory. */
bool RemoteRegions::openMirror(Entry& entry) {
  if (entry.registration) return true;
  if (!entry.mirror.open(entry.token.bytes)) return false;
  entry.registration =
      Registration::forLocalUse(verbs_, queuePair_.domain(), entry.mirror.memory());
  return static_cast<bool>(entry.registration);
}

Code RemoteRegions::write(uint64_t key, uint64_t offset, Bytes bytes) {
  if (bytes.empty()) return Code::badArgument;
  Entry* region = entries_.find(key, Rights::write, offset, bytes.size());
  if (region == nullptr) return Code::accessDenied;
  return openMirror(*region) && region->mirror.write(offset, bytes) ? Code::ok : Code::system;
}

Code RemoteRegions::read(uint64_t key, uint64_t offset, size_t bytes) {
  if (bytes == 0 || bytes > readBytesMax) return Code::badArgument;
  const Entry* region = entries_.find(key, Rights::read, offset, bytes);
  if (region == nullptr) return Code::accessDenied;
  if (isReading()) return Code::noSlot;
  if (!readBuffer_ || readBuffer_.span().size() < bytes) {
    // No larger than the region: with many peers, this pinned memory adds up.
    readRegistration_ = {};
    readBytes_ = 0;
    readBuffer_ = Pages(std::min<uint64_t>(readBytesMax, region->token.bytes));
    if (!readBuffer_) return Code::system;
    readRegistration_ = Registration::forLocalUse(verbs_, queuePair_.domain(), readBuffer_.span());
  }
  if (!readRegistration_) return Code::system;
  pendingRead_ = {region->rkey, offset, bytes};
  readBytes_ = bytes;
  return Code::ok;
}

std::span<const std::byte> RemoteRegions::readResult() const {
  return readBuffer_.span().first(isReading() ? 0 : readBytes_);
}

bool RemoteRegions::sendNext(bool urgent) {
  if (pendingRead_.bytes > 0) {
    const auto [rkey, offset, bytes] = std::exchange(pendingRead_, {});
    queuePair_.read(readRegistration_, offset, bytes, rkey);
    return true;
  }
  for (Entry& region : entries_.all()) {
    const Mirror::Piece piece = region.mirror.next(writeBytesMax);
    if (piece.kind == Mirror::Piece::nothing) continue;
    if (piece.kind == Mirror::Piece::marks) {
      queuePair_.send(Frame::marks, asBytes(MarksBody{region.token.key, piece.values}), urgent);
    } else {
      queuePair_.write(region.registration, piece.offset, piece.length, region.rkey);
    }
    return true;
  }
  return false;
}

}  // namespace rdma::verbs
#endif
