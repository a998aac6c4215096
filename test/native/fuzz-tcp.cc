// Fuzzes the TCP provider with a Byzantine peer, before and after authentication: frames of any
// kind with any numbers, and bytes that are no frames, while this side uses the peer's memory as a
// link does. The input is a sequence of `Step`s.
#include <sys/socket.h>

#include <algorithm>
#include <cstdlib>

#include "../../rdma-binding/native/providers/tcp/endpoint.h"

using namespace rdma;

namespace {

constexpr uint64_t localBytes = 8192;
constexpr uint64_t remoteBytes = 1 << 20;

struct Step {
  uint8_t action;  // a kind of frame, or an action of this side
  uint8_t variant;
  uint8_t count;  // of the bytes that follow, divided by 8
  uint8_t shift;  // so that numbers of all magnitudes occur
  int32_t numbers[2];

  uint64_t key() const { return variant % 4; }
  /** Negative numbers wrap around. */
  uint64_t offset() const { return static_cast<uint64_t>(numbers[0] >> shift % 32); }
  uint64_t amount() const { return static_cast<uint64_t>(numbers[1] >> shift / 8); }
};

uint64_t lastKey;

void require(bool holds) {
  if (!holds) std::abort();
}

class ByzantinePeer {
 public:
  ByzantinePeer(Descriptor socket, bool isAuthenticated)
      : socket_(std::move(socket)), sealBytes_(isAuthenticated ? tcp::sealBytes : 0) {}

  /** Sends a record with one frame. */
  void send(tcp::Frame frame, Bytes body) {
    frame.length = static_cast<uint32_t>(body.size());
    const auto length = static_cast<uint32_t>(sizeof frame + body.size() + sealBytes_);
    send(std::as_bytes(std::span(&length, 1)));
    send(std::as_bytes(std::span(&frame, 1)));
    send(body);
    send(std::span(seal_).first(sealBytes_));
  }
  void send(Bytes bytes) { ::send(socket_.get(), bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL); }
  void drain() {
    std::byte into[4096];
    while (::recv(socket_.get(), into, sizeof into, MSG_DONTWAIT) > 0) continue;
  }

 private:
  Descriptor socket_;
  size_t sealBytes_;
  std::array<std::byte, tcp::sealBytes> seal_{};
};

/** Performs an action as a link, a rendezvous buffer, or their users do. */
void performAction(Endpoint& endpoint, const Step& step, Bytes bytes) {
  switch (step.action % 8) {
    case 0:
    case 1:
      endpoint.read(step.key(), step.offset(), step.amount());
      break;
    case 2:
      endpoint.send(bytes);
      break;
    case 3:
      if (step.variant == 0) endpoint.fence();
      break;
    default: {
      static constexpr std::array<std::byte, remoteBytes / 2> zeroes{};
      endpoint.write(step.key(), step.offset(), Bytes(zeroes).first(step.amount() % zeroes.size()));
      endpoint.publish(step.key(), step.shift % 8, step.amount());
    }
  }
}

/** Receives all that has arrived. Returns false if the connection has ended. */
bool processArrivals(Endpoint& endpoint) {
  std::array<std::byte, messageBytesMax> into;
  for (;;) {
    const Arrival arrival = endpoint.receive(into);
    if (arrival.kind == Arrival::disconnected || arrival.kind == Arrival::violation) return false;
    require(endpoint.readResult().size() <= readBytesMax);
    if (arrival.kind != Arrival::message) return true;
    require(arrival.bytes > 0 && arrival.bytes <= into.size());
  }
}

}  // namespace

/** Replaces random region keys by small numbers that the fuzzer can guess. */
extern "C" ssize_t getrandom(void* into, size_t bytes, unsigned) {
  ++lastKey;
  std::memcpy(into, &lastKey, std::min(bytes, sizeof lastKey));
  return static_cast<ssize_t>(bytes);
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  const bool isAuthenticated = data[0] % 8 != 0;
  ++data;
  --size;
  int ends[2];
  require(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
  ByzantinePeer byzantine(Descriptor(ends[0]), isAuthenticated);
  tcp::TcpEndpoint endpoint(Descriptor(ends[1]), true);
  if (isAuthenticated) {
    const std::array<std::byte, streamKeyBytes> key{};
    endpoint.protect(key, key);
    lastKey = 0;
    for (const Rights rights : {Rights::write, Rights::read}) {
      require(static_cast<bool>(endpoint.grant(localBytes, rights)));
      const bool isWritable = rights == Rights::write;
      byzantine.send({isWritable ? tcp::Frame::grantWrite : tcp::Frame::grantRead, 0, lastKey, 0, remoteBytes}, {});
    }
  }
  bool isConnected = true;
  for (Step step; isConnected && size >= sizeof step;) {
    std::memcpy(&step, data, sizeof step);
    data += sizeof step;
    size -= sizeof step;
    const Bytes bytes(reinterpret_cast<const std::byte*>(data), std::min<size_t>(8 * (step.count % 64), size));
    data += bytes.size();
    size -= bytes.size();
    if (step.action < 96) {
      const auto kind = static_cast<tcp::Frame::Kind>(step.action % 8);
      byzantine.send({kind, 0, step.key(), step.offset(), step.amount()}, bytes);
    } else if (step.action < 112) {
      byzantine.send(bytes);
    } else {
      performAction(endpoint, step, bytes);
    }
    isConnected = processArrivals(endpoint);
    endpoint.flush();
    if (step.variant < 192) byzantine.drain();
  }
  return 0;
}
