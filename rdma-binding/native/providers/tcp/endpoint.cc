#include "endpoint.h"

#include <algorithm>
#include <cstring>

namespace rdma::tcp {

namespace {

/** Messages that may wait to be sent. Once there is a link, none are sent. */
constexpr size_t pendingMessagesMax = 16;
/** After this many sends in a turn it is the turn of other connections. */
constexpr int sendsPerFlush = 8;

}  // namespace

TcpEndpoint::TcpEndpoint(Descriptor socket, bool connected)
    : socket_(std::move(socket)), isWritable_(connected) {
  socket_.watchWritable(!connected);
}

void TcpEndpoint::protect(std::span<const std::byte, streamKeyBytes> sending,
                          std::span<const std::byte, streamKeyBytes> receiving) {
  fillSocket();  // earlier frames are sent without encryption
  socket_.protect(sending, receiving);
}

// ── receiving ──

Arrival TcpEndpoint::receive(std::span<std::byte> into) {
  isWritable_ = true;  // the socket may have room again: `flush` finds out
  Frame frame;
  Bytes body;
  bool woken = false;
  for (bool hasReceived = false;;) {
    switch (socket_.next(frame, body)) {
      case FramedSocket::Next::broken:
        return {Arrival::violation};
      case FramedSocket::Next::nothing:
        if (hasReceived) return {woken ? Arrival::woken : Arrival::nothing};
        hasReceived = true;
        if (!socket_.receive()) return {woken ? Arrival::woken : Arrival::disconnected};
        break;
      case FramedSocket::Next::frame:
        if (frame.kind == Frame::message && !body.empty() && body.size() <= into.size()) {
          std::ranges::copy(body, into.begin());
          return {Arrival::message, body.size()};
        }
        if (!socket_.isProtected() || !handleFrame(frame, body)) return {Arrival::violation};
        woken = woken || frame.kind == Frame::marks;
        break;
    }
  }
}

bool TcpEndpoint::handleFrame(const Frame& frame, Bytes body) {
  switch (frame.kind) {
    case Frame::write: {
      LocalRegion* region = findLocalRegion(frame, Rights::write, body.size());
      if (region == nullptr || body.empty()) return false;
      std::memcpy(region->memory.get() + frame.offset, body.data(), body.size());
      return true;
    }
    case Frame::marks: {
      LocalRegion* region = findLocalRegion(frame, Rights::write, 0);
      return region != nullptr && readValue(body, region->marks);
    }
    case Frame::read: {
      const LocalRegion* region = findLocalRegion(frame, Rights::read, frame.amount);
      const bool isValid =
          frame.amount > 0 && frame.amount <= readBytesMax && peerRead_.remaining == 0;
      if (region == nullptr || !isValid) return false;
      peerRead_ = {region, frame.offset, frame.amount};
      return true;
    }
    case Frame::grantWrite:
      return addRemoteRegion(frame, Rights::write);
    case Frame::grantRead:
      return addRemoteRegion(frame, Rights::read);
    case Frame::data:
      return appendReadData(body);
    case Frame::message:
      break;
  }
  return false;
}

TcpEndpoint::LocalRegion* TcpEndpoint::findLocalRegion(const Frame& frame, Rights rights,
                                                       uint64_t bytes) {
  return isFenced_ ? nullptr : localRegions_.find(frame.key, rights, frame.offset, bytes);
}

bool TcpEndpoint::addRemoteRegion(const Frame& frame, Rights rights) {
  const RegionToken token{frame.key, frame.amount, rights};
  // Before the first local grant the peer is not authenticated.
  if (localRegions_.isEmpty() || !remoteRegions_.admits(token)) return false;
  RemoteRegion& region = remoteRegions_.add(token);
  return rights == Rights::read || region.mirror.open(token.bytes);
}

bool TcpEndpoint::appendReadData(Bytes part) {
  if (part.empty() || part.size() > readBuffer_.size() - readBytes_) return false;
  std::memcpy(&readBuffer_[readBytes_], part.data(), part.size());
  readBytes_ += part.size();
  return true;
}

// ── local regions ──

Result<Region> TcpEndpoint::grant(uint64_t bytes, Rights rights) {
  Result<RegionToken> made = localRegions_.makeToken(bytes, rights);
  if (!made) return made.failure();
  const RegionToken& token = *made;
  Pages memory(bytes);
  if (!memory) return Failure{Code::system, "out of memory for a region"};
  LocalRegion& region = localRegions_.add(token);
  region.memory = std::move(memory);
  return Region{token, region.memory.get()};
}

void TcpEndpoint::fence() {
  isFenced_ = true;
  peerRead_ = {};
  for (LocalRegion& region : localRegions_.all()) region.marks = {};
}

// ── remote regions ──

Code TcpEndpoint::send(std::span<const std::byte> message) {
  if (message.empty()) return Code::badArgument;
  if (message.size() > messageBytesMax) return Code::tooLong;
  isWritable_ = true;  // messages are few: try to send each of them at once
  flush();
  if (pendingMessages_.size() == pendingMessagesMax) return Code::noSlot;
  pendingMessages_.emplace_back(message.begin(), message.end());
  flush();
  return Code::ok;
}

Code TcpEndpoint::write(uint64_t key, uint64_t offset, std::span<const std::byte> bytes) {
  if (bytes.empty()) return Code::badArgument;
  RemoteRegion* region = remoteRegions_.find(key, Rights::write);
  return region != nullptr && region->mirror.write(offset, bytes) ? Code::ok : Code::accessDenied;
}

Code TcpEndpoint::read(uint64_t key, uint64_t offset, size_t bytes) {
  if (bytes == 0 || bytes > readBytesMax) return Code::badArgument;
  if (remoteRegions_.find(key, Rights::read, offset, bytes) == nullptr) return Code::accessDenied;
  // The peer treats a second read at the same time as a violation.
  if (readBytes_ < readBuffer_.size()) return Code::noSlot;
  pendingRead_ = {Frame::read, 0, key, offset, bytes};
  readBuffer_.resize(bytes);
  readBytes_ = 0;
  return Code::ok;
}

std::span<const std::byte> TcpEndpoint::readResult() const {
  return readBytes_ == readBuffer_.size() ? Bytes(readBuffer_) : Bytes();
}

// ── sending ──

bool TcpEndpoint::wake() {
  flush();
  return true;
}

void TcpEndpoint::flush() {
  for (int sends = 0; isWritable_ && fillSocket(); ++sends)
    isWritable_ = socket_.send() && sends < sendsPerFlush;
  socket_.watchWritable(!isWritable_);
}

bool TcpEndpoint::hasUnsent(uint64_t key) {
  const RemoteRegion* region = remoteRegions_.find(key, Rights::write);
  return region != nullptr && !region->mirror.isEmpty();
}

/**
 * Moves waiting frames into the buffer of the socket, as many as fit. Returns false if it is empty.
 */
bool TcpEndpoint::fillSocket() {
  while (socket_.availableBytes() > 0) {
    if (announced_ < localRegions_.all().size()) {
      const RegionToken& token = localRegions_.all()[announced_++].token;
      const bool isWritable = token.rights == Rights::write;
      socket_.add({isWritable ? Frame::grantWrite : Frame::grantRead, 0, token.key, 0, token.bytes},
                  {});
    } else if (pendingRead_.amount > 0) {
      socket_.add(std::exchange(pendingRead_, {}), {});
    } else if (!fillRoundRobin()) {
      if (pendingMessages_.empty()) break;
      const std::vector<std::byte>& message = pendingMessages_.front();
      socket_.add({Frame::message, static_cast<uint32_t>(message.size())}, message);
      pendingMessages_.pop_front();
    }
  }
  return !socket_.isEmpty();
}

/**
 * Alternates between read responses and writes: a vote waits for one record of a response and not
 * for all of it.
 */
bool TcpEndpoint::fillRoundRobin() {
  isReadersTurn_ = !isReadersTurn_;
  return isReadersTurn_ ? fillReadResponse() || fillFromMirrors()
                        : fillFromMirrors() || fillReadResponse();
}

bool TcpEndpoint::fillReadResponse() {
  if (peerRead_.remaining == 0) return false;
  const auto length =
      static_cast<uint32_t>(std::min<uint64_t>(socket_.availableBytes(), peerRead_.remaining));
  socket_.add({Frame::data, length}, {peerRead_.region->memory.get() + peerRead_.offset, length});
  peerRead_.offset += length;
  peerRead_.remaining -= length;
  return true;
}

bool TcpEndpoint::fillFromMirrors() {
  for (auto& [token, mirror] : remoteRegions_.all()) {
    const Mirror::Piece piece = mirror.next(socket_.availableBytes());
    if (piece.kind == Mirror::Piece::nothing) continue;
    if (piece.kind == Mirror::Piece::marks) {
      socket_.add({Frame::marks, sizeof piece.values, token.key}, asBytes(piece.values));
    } else {
      socket_.add({Frame::write, static_cast<uint32_t>(piece.length), token.key, piece.offset},
                  mirror.memory().subspan(piece.offset, piece.length));
    }
    return true;
  }
  return false;
}

}  // namespace rdma::tcp
