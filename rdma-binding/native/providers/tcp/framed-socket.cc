#include "framed-socket.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstring>

namespace rdma::tcp {

namespace {

/** Precedes each record: the number of bytes that follow. */
using Length = uint32_t;

constexpr size_t plainRecordBytesMax = sizeof(Frame) + messageBytesMax;
constexpr size_t sealedRecordBytesMax = 16 << 10;

/** Buffers hold two records before authentication and eight afterwards, in each direction. */
constexpr size_t plainBufferBytes = 2 * (sizeof(Length) + plainRecordBytesMax);
constexpr size_t sealedSlotBytes = sizeof(Length) + sealedRecordBytesMax + sealBytes;
constexpr size_t sealedRecordsMax = 8;
constexpr size_t sealedBufferBytes = sealedRecordsMax * sealedSlotBytes;

/** The time for which the queued records should keep the connection busy: a long turn. */
constexpr size_t queueMicroseconds = 4000;
/** Asking the kernel for the rate costs a system call, so it is asked after so many full queues. */
constexpr size_t queuesPerAdaption = 8;

}  // namespace

FramedSocket::FramedSocket(Descriptor socket)
    : socket_(std::move(socket)),
      epoll_(::epoll_create1(EPOLL_CLOEXEC)),
      recordBytesMax_(plainRecordBytesMax),
      inBuffer_(plainBufferBytes),
      outBuffer_(plainBufferBytes) {
  epoll_event event{};
  event.events = EPOLLIN;
  ::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, socket_.get(), &event);
}

void FramedSocket::watchWritable(bool isEnabled) {
  if (std::exchange(watchesWritable_, isEnabled) == isEnabled) return;
  epoll_event event{};
  event.events = isEnabled ? EPOLLIN | EPOLLOUT : EPOLLIN;
  ::epoll_ctl(epoll_.get(), EPOLL_CTL_MOD, socket_.get(), &event);
}

void FramedSocket::protect(std::span<const std::byte, 32> sending,
                           std::span<const std::byte, 32> receiving) {
  if (recordStart_ != 0) seal();
  sealer_.emplace(sending, Cipher::Use::seal);
  opener_.emplace(receiving, Cipher::Use::open);
  recordBytesMax_ = sealedRecordBytesMax;
  // Only a Byzantine peer sends more than one frame in an unencrypted record.
  frames_ = {};
  inBuffer_.resize(sealedBufferBytes);
  outBuffer_.resize(sealedBufferBytes);
  adaptQueue();
}

// ── receiving ──

bool FramedSocket::addReceived(Bytes bytes) {
  if (bytes.size() > inBuffer_.size() - receivedBytes_) return false;
  if (!bytes.empty()) std::memcpy(inBuffer_.data() + receivedBytes_, bytes.data(), bytes.size());
  receivedBytes_ += bytes.size();
  return true;
}

bool FramedSocket::receive() {
  receivedBytes_ -= parsedBytes_;
  std::memmove(inBuffer_.data(), inBuffer_.data() + std::exchange(parsedBytes_, 0), receivedBytes_);
  const ssize_t count = ::recv(socket_.get(), inBuffer_.data() + receivedBytes_,
                               inBuffer_.size() - receivedBytes_, MSG_DONTWAIT);
  if (count > 0) receivedBytes_ += static_cast<size_t>(count);
  return count > 0 || (count < 0 && (errno == EAGAIN || errno == EINTR));
}

FramedSocket::Next FramedSocket::next(Frame& frame, Bytes& body) {
  if (frames_.empty()) {
    Length length;
    const std::span<std::byte> waiting =
        std::span(inBuffer_).subspan(parsedBytes_, receivedBytes_ - parsedBytes_);
    if (waiting.size() < sizeof length) return Next::nothing;
    std::memcpy(&length, waiting.data(), sizeof length);
    if (length > recordBytesMax_ + overhead()) return Next::broken;
    if (waiting.size() - sizeof length < length) return Next::nothing;
    const std::span<std::byte> record = waiting.subspan(sizeof length, length);
    parsedBytes_ += sizeof length + length;
    if (opener_ && !opener_->open(record)) return Next::broken;
    frames_ = record.first(length - overhead());
  }
  if (frames_.size() < sizeof frame) return Next::broken;
  std::memcpy(&frame, frames_.data(), sizeof frame);
  frames_ = frames_.subspan(sizeof frame);
  if (frame.length > frames_.size()) return Next::broken;
  body = frames_.first(frame.length);
  frames_ = frames_.subspan(frame.length);
  return Next::frame;
}

// ── sending ──

size_t FramedSocket::availableBytes() const {
  const size_t left = recordStart_ == 0 ? 0 : recordBytesMax_ - recordBytes();
  if (left >= plainRecordBytesMax) return left - sizeof(Frame);
  const size_t end = outEnd_ + overhead();
  const size_t next = sizeof(Length) + recordBytesMax_ + overhead();
  const size_t limit = isProtected() ? queuedRecordsMax_ * sealedSlotBytes : outBuffer_.size();
  const bool hasRoom = outEnd_ == 0 || end + next <= limit;
  return hasRoom ? recordBytesMax_ - sizeof(Frame) : 0;
}

void FramedSocket::add(const Frame& frame, Bytes body) {
  if (recordStart_ != 0 && recordBytes() + sizeof frame + body.size() > recordBytesMax_) seal();
  if (recordStart_ == 0) recordStart_ = outEnd_ += sizeof(Length);
  std::memcpy(&outBuffer_[outEnd_], &frame, sizeof frame);
  outEnd_ += sizeof frame;
  if (!body.empty()) std::memcpy(&outBuffer_[outEnd_], body.data(), body.size());
  outEnd_ += body.size();
}

void FramedSocket::seal() {
  const std::span<std::byte> record = std::span(outBuffer_).subspan(recordStart_, recordBytes());
  const auto length = static_cast<Length>(record.size() + overhead());
  std::memcpy(&outBuffer_[recordStart_ - sizeof length], &length, sizeof length);
  if (sealer_) sealer_->seal(record);
  outEnd_ += overhead();
  recordStart_ = 0;
}

/**
 * A vote overtakes payload only as long as that is not queued here or in the kernel. Eight records
 * would delay it by 0.3 s at 7 Mbit/s, and a single one would leave a fast connection idle between
 * two turns. So the queues follow the rate of the connection, as the kernel knows it.
 */
void FramedSocket::adaptQueue() {
  sentSinceAdapting_ = 0;
  tcp_info info{};  // stays empty for the local socket of a TLS tunnel
  socklen_t size = sizeof info;
  ::getsockopt(socket_.get(), IPPROTO_TCP, TCP_INFO, &info, &size);
  const size_t windowBytes = size_t{info.tcpi_snd_cwnd} * info.tcpi_snd_mss;
  const size_t bytes =
      info.tcpi_rtt == 0 ? sealedBufferBytes : windowBytes * queueMicroseconds / info.tcpi_rtt;
  const size_t records = std::clamp<size_t>(bytes / sealedSlotBytes, 1, sealedRecordsMax);
  if (std::exchange(queuedRecordsMax_, records) == records) return;
  const int unsentBytesMax = static_cast<int>(records * sealedRecordBytesMax);
  ::setsockopt(socket_.get(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsentBytesMax, sizeof(int));
}

bool FramedSocket::send() {
  if (recordStart_ != 0) seal();
  const bool isLarge = outEnd_ > sealedRecordBytesMax / 2;
  const size_t adaptionBytes = queuesPerAdaption * queuedRecordsMax_ * sealedSlotBytes;
  if (isLarge && sentSinceAdapting_ > adaptionBytes) adaptQueue();
  // Without MSG_EOR, the kernel would fill its last segment up to 64 KiB, whatever its limit is.
  const ssize_t count = ::send(socket_.get(), outBuffer_.data() + sent_, outEnd_ - sent_,
                               MSG_DONTWAIT | MSG_NOSIGNAL | (isLarge ? MSG_EOR : 0));
  // A broken connection is detected by `receive`.
  if (count > 0) {
    sent_ += static_cast<size_t>(count);
    sentSinceAdapting_ += static_cast<size_t>(count);
  }
  if (sent_ < outEnd_) return false;
  sent_ = outEnd_ = 0;
  return true;
}

}  // namespace rdma::tcp
