#include "endpoint.h"

#include <sys/socket.h>

#include <cstring>

namespace rdma::shm {

namespace {

// The first byte of a packet is its kind.
constexpr std::byte wakePacket{'w'};
constexpr std::byte messagePacket{'m'};
constexpr std::byte regionPacket{'r'};

// A writable region starts with a page of marks, each in a cache line of its own.
constexpr size_t marksBytes = 4096;
constexpr size_t markStride = 64;
constexpr unsigned sleepMark = marksMax;

size_t marksHeaderBytes(Rights rights) { return rights == Rights::write ? marksBytes : 0; }

uint64_t* markAt(std::byte* region, unsigned mark) {
  return reinterpret_cast<uint64_t*>(region - marksBytes + mark * markStride);
}

/** The sleep mark is in the first writable region. Null if there is none. */
uint64_t* sleepMarkIn(const auto& regions) {
  for (const auto& [token, segment] : regions.all()) {
    if (token.rights == Rights::write) return markAt(segment.memory() + marksBytes, sleepMark);
  }
  return nullptr;
}

}  // namespace

Arrival ShmEndpoint::receive(std::span<std::byte> into) {
  std::byte kind{};
  iovec parts[2] = {{&kind, 1}, {into.data(), into.size()}};
  alignas(cmsghdr) char control[CMSG_SPACE(sizeof(int))];
  msghdr header{};
  header.msg_iov = parts;
  header.msg_iovlen = 2;
  // The kernel drops descriptors for which there is no room: all from a peer that has not
  // authenticated, and any second one, for which the alignment of `control` would leave room.
  const bool isAuthenticated = !localRegions_.isEmpty();
  if (isAuthenticated) {
    header.msg_control = control;
    header.msg_controllen = CMSG_LEN(sizeof(int));
  }
  const ssize_t count = ::recvmsg(socket_.get(), &header, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
  if (count < 0 && (errno == EAGAIN || errno == EINTR)) return {Arrival::nothing};
  if (count < 0) return {Arrival::disconnected};

  Descriptor descriptor;
  if (const cmsghdr* rights = isAuthenticated ? CMSG_FIRSTHDR(&header) : nullptr;
      rights != nullptr && rights->cmsg_type == SCM_RIGHTS) {
    int value;
    std::memcpy(&value, CMSG_DATA(rights), sizeof value);
    descriptor = Descriptor(value);
  }
  // An empty packet looks like the end of the stream, but it may have brought a descriptor.
  if (count == 0) return {Arrival::disconnected};
  const size_t bytes = static_cast<size_t>(count) - 1;
  if ((header.msg_flags & (MSG_TRUNC | MSG_CTRUNC)) != 0) return {Arrival::violation};
  if (kind == messagePacket && !descriptor) return {Arrival::message, bytes};
  if (kind == regionPacket) return attachRegion(into.first(bytes), std::move(descriptor));
  if (kind == wakePacket && ++wakeUps_ <= (sleeps_ + 1) / 2) return {Arrival::woken};
  return {Arrival::violation};
}

Arrival ShmEndpoint::attachRegion(Bytes packet, Descriptor descriptor) {
  RegionToken token;
  if (!descriptor || !readValue(packet, token)) return {Arrival::violation};
  if (!remoteRegions_.admits(token)) return {Arrival::violation};
  Result<Segment> segment = Segment::adopt(
      std::move(descriptor), token.bytes + marksHeaderBytes(token.rights), token.rights);
  if (!segment) return {Arrival::violation};
  remoteRegions_.add(token).segment = std::move(*segment);
  return {Arrival::nothing};
}

Code ShmEndpoint::send(std::span<const std::byte> message) {
  if (message.empty()) return Code::badArgument;
  if (message.size() > messageBytesMax) return Code::tooLong;
  return sendPacket(messagePacket, message);
}

/** The peer also gets the descriptor, if there is one. */
Code ShmEndpoint::sendPacket(std::byte kind, Bytes body, int descriptor) {
  iovec parts[2] = {{&kind, 1}, {const_cast<std::byte*>(body.data()), body.size()}};
  alignas(cmsghdr) char control[CMSG_SPACE(sizeof(int))] = {};
  msghdr header{};
  header.msg_iov = parts;
  header.msg_iovlen = 2;
  if (descriptor >= 0) {
    header.msg_control = control;
    header.msg_controllen = sizeof control;
    cmsghdr* passed = CMSG_FIRSTHDR(&header);
    passed->cmsg_level = SOL_SOCKET;
    passed->cmsg_type = SCM_RIGHTS;
    passed->cmsg_len = CMSG_LEN(sizeof(int));
    std::memcpy(CMSG_DATA(passed), &descriptor, sizeof descriptor);
  }
  if (::sendmsg(socket_.get(), &header, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0) return Code::ok;
  return errno == EAGAIN || errno == ENOBUFS || errno == ENOMEM ? Code::noSlot : Code::peerGone;
}

Result<Region> ShmEndpoint::grant(uint64_t bytes, Rights rights) {
  Result<RegionToken> made = localRegions_.makeToken(bytes, rights);
  if (!made) return made.failure();
  RegionToken& token = *made;
  Result<Segment> segment = Segment::create(bytes + marksHeaderBytes(rights), rights);
  if (!segment) return segment.failure();
  const Code sent = sendPacket(regionPacket, asBytes(token), segment->descriptor());
  if (sent != Code::ok) return Failure{sent, "cannot send the region to the peer"};
  std::byte* memory = segment->memory() + marksHeaderBytes(rights);
  localRegions_.add(token).segment = std::move(*segment);
  return Region{token, memory};
}

void ShmEndpoint::fence() {
  for (SharedRegion& shared : localRegions_.all()) shared.segment.detach();
}

std::byte* ShmEndpoint::locate(uint64_t key, Rights rights, uint64_t offset,
                               size_t bytes) {
  const SharedRegion* region = remoteRegions_.find(key, rights, offset, bytes);
  return region == nullptr ? nullptr : region->segment.memory() + marksHeaderBytes(rights) + offset;
}

Code ShmEndpoint::write(uint64_t key, uint64_t offset, std::span<const std::byte> bytes) {
  if (bytes.empty()) return Code::badArgument;
  std::byte* target = locate(key, Rights::write, offset, bytes.size());
  if (target == nullptr) return Code::accessDenied;
  std::memcpy(target, bytes.data(), bytes.size());
  return Code::ok;
}

Code ShmEndpoint::read(uint64_t key, uint64_t offset, size_t bytes) {
  if (bytes == 0 || bytes > readBytesMax) return Code::badArgument;
  const std::byte* source = locate(key, Rights::read, offset, bytes);
  if (source == nullptr) return Code::accessDenied;
  readBuffer_.assign(source, source + bytes);
  return Code::ok;
}

Code ShmEndpoint::publish(uint64_t key, unsigned mark, uint64_t value) {
  if (mark >= marksMax) return Code::badArgument;
  std::byte* region = locate(key, Rights::write, 0, 0);
  if (region == nullptr) return Code::accessDenied;
  __atomic_store_n(markAt(region, mark), value, __ATOMIC_RELEASE);
  return Code::ok;
}

uint64_t ShmEndpoint::readMark(const Region& region, unsigned mark) const {
  if (region.token.rights != Rights::write || mark >= marksMax) return 0;
  return __atomic_load_n(markAt(region.memory, mark), __ATOMIC_ACQUIRE);
}

// Sleeper: store the sleep mark, fence, read the marks. Waker: store marks, fence, read the sleep
// mark. Whatever the timing, one of the two sees the store of the other (Dekker's algorithm), so no
// wake-up is lost.
void ShmEndpoint::setSleeping(bool asleep) {
  if (uint64_t* mark = sleepMarkIn(remoteRegions_)) {
    if (asleep != (sleeps_ % 2 == 1)) ++sleeps_;
    __atomic_store_n(mark, sleeps_, __ATOMIC_RELEASE);
  }
  if (asleep) __atomic_thread_fence(__ATOMIC_SEQ_CST);
}

bool ShmEndpoint::wake() {
  __atomic_thread_fence(__ATOMIC_SEQ_CST);
  const uint64_t* mark = sleepMarkIn(localRegions_);
  if (mark == nullptr) return true;
  const uint64_t sleep = __atomic_load_n(mark, __ATOMIC_ACQUIRE);
  if (sleep % 2 == 0 || sleep == lastWokenSleep_) return true;
  const ssize_t sent = ::send(socket_.get(), &wakePacket, 1, MSG_DONTWAIT | MSG_NOSIGNAL);
  // A full socket already holds wake-ups, and the peer detects a broken one by itself.
  if (sent < 0 && (errno == ENOBUFS || errno == ENOMEM)) return false;
  lastWokenSleep_ = sleep;
  return true;
}

}  // namespace rdma::shm
