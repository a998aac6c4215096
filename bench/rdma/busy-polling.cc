// Measures the providers with two processes that wait by spinning, each on a core of its own and
// without the event loop of Node. For comparison it measures the machine: a bare ring in shared
// memory, sockets, memcpy. It is an addon, called by busy-polling.ts, because the providers use the
// OpenSSL that Node exports.
#include <arpa/inet.h>
#include <fcntl.h>
#include <napi.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <sys/epoll.h>
#include <sys/mman.h>

#include <algorithm>
#include <chrono>
#include <cstring>
#include <vector>

#include "../../rdma-binding/native/rdma/provider.h"

namespace {

using namespace rdma;

constexpr uint64_t stopNumber = ~uint64_t{0};
constexpr size_t smallBytes = 64;
constexpr size_t largeBytes = 64 << 10;
constexpr size_t arenaBytes = 4 << 20;

double now() {
  return std::chrono::duration<double>(std::chrono::steady_clock::now().time_since_epoch()).count();
}

[[noreturn]] void fail(const char* action) {
  std::fprintf(stderr, "%s: %s\n", action, std::strerror(errno));
  ::_exit(1);
}

template <typename T>
T valueOf(Result<T> result) {
  if (!result) fail(result.failure().message.c_str());
  return std::move(*result);
}

double median(std::vector<double>& all) {
  const auto middle = all.begin() + static_cast<ptrdiff_t>(all.size() / 2);
  std::nth_element(all.begin(), middle, all.end());
  return *middle;
}

/** 64 bytes that begin with a number. */
struct CacheLine {
  uint64_t number = 0;
  std::byte rest[smallBytes - sizeof(uint64_t)] = {};
};

/**
 * Seconds for 64 bytes there and back: the median over groups of rounds, since reading the clock
 * takes longer than some rounds.
 */
template <typename Channel>
double roundTrip(Channel& channel, bool isInitiator, double seconds) {
  constexpr int group = 32;
  uint64_t number = 0;
  std::vector<double> samples;
  if (!isInitiator) {
    while (number != stopNumber) channel.send(number = channel.receive());
    return 0;
  }
  for (double begin = now(), end = begin + seconds; begin < end;) {
    for (int i = 0; i < group; ++i) {
      channel.send(++number);
      while (channel.receive() != number) continue;
    }
    const double next = now();
    samples.push_back((next - begin) / group);
    begin = next;
  }
  channel.send(stopNumber);
  while (channel.receive() != stopNumber) continue;
  return median(samples);
}

// ── the machine ──

/** A shared file with two cache lines, each written by one side. */
class SharedMemoryChannel {
 public:
  SharedMemoryChannel(const std::string& path, bool isInitiator) {
    Descriptor file{::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600)};
    if (!file || ::ftruncate(file.get(), 4096) != 0) fail("share a file");
    void* memory = ::mmap(nullptr, 4096, PROT_READ | PROT_WRITE, MAP_SHARED, file.get(), 0);
    if (memory == MAP_FAILED) fail("map a file");
    auto* lines = static_cast<std::byte*>(memory);
    out_ = reinterpret_cast<CacheLine*>(lines + (isInitiator ? 0 : 1024));
    in_ = reinterpret_cast<CacheLine*>(lines + (isInitiator ? 1024 : 0));
  }

  void send(uint64_t number) { __atomic_store_n(&out_->number, number, __ATOMIC_RELEASE); }
  uint64_t receive() {
    uint64_t number;
    while ((number = __atomic_load_n(&in_->number, __ATOMIC_ACQUIRE)) == last_) continue;
    return last_ = number;
  }

 private:
  CacheLine* out_;
  CacheLine* in_;
  uint64_t last_ = 0;
};

/**
 * A TCP connection on the loopback interface; the initiator listens. `usesEpoll`: both sides wait
 * in epoll instead of spinning.
 */
class TcpChannel {
 public:
  TcpChannel(uint16_t port, bool isInitiator, bool usesEpoll) : usesEpoll_(usesEpoll) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    ::inet_pton(AF_INET, "127.0.0.2", &address.sin_addr);
    const auto* general = reinterpret_cast<const sockaddr*>(&address);
    Descriptor first{::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
    const int on = 1;
    if (isInitiator) {
      ::setsockopt(first.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
      if (::bind(first.get(), general, sizeof address) != 0 || ::listen(first.get(), 1) != 0) {
        fail("listen");
      }
      socket_ = Descriptor{::accept4(first.get(), nullptr, nullptr, SOCK_CLOEXEC)};
    } else {
      while (::connect(first.get(), general, sizeof address) != 0) ::usleep(1000);
      socket_ = std::move(first);
    }
    ::setsockopt(socket_.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    epoll_event event{EPOLLIN, {}};
    ::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, socket_.get(), &event);
  }

  void send(uint64_t number) {
    const CacheLine line{number};
    if (::send(socket_.get(), &line, sizeof line, MSG_NOSIGNAL) != sizeof line) fail("send");
  }

  uint64_t receive() {
    CacheLine line;
    for (size_t received = 0; received < sizeof line;) {
      epoll_event event;
      if (usesEpoll_) ::epoll_wait(epoll_.get(), &event, 1, -1);
      const ssize_t count =
          ::recv(socket_.get(), reinterpret_cast<std::byte*>(&line) + received, sizeof line - received, MSG_DONTWAIT);
      if (count == 0 || (count < 0 && errno != EAGAIN)) fail("receive");
      if (count > 0) received += static_cast<size_t>(count);
    }
    return line.number;
  }

  /**
   * Messages of 64 bytes per second, each sent by a call of its own, and read in pieces of any
   * size.
   */
  double stream(bool isInitiator, double seconds) {
    uint64_t count = 0;
    const double begin = now();
    if (isInitiator) {
      for (; now() < begin + seconds; ++count) send(count);
      ::shutdown(socket_.get(), SHUT_WR);
    }
    std::array<std::byte, largeBytes> bytes;
    while (::recv(socket_.get(), bytes.data(), bytes.size(), 0) > 0) continue;
    return static_cast<double>(count) / (now() - begin);
  }

 private:
  bool usesEpoll_;
  Descriptor socket_;
  Descriptor epoll_{::epoll_create1(EPOLL_CLOEXEC)};
};

/** Bytes per second copied by memcpy, from one buffer to an area of the size that `stream` uses. */
double memcpyRate(double seconds) {
  std::vector<std::byte> from(largeBytes, std::byte{1}), to(arenaBytes);
  uint64_t count = 0;
  const double begin = now();
  for (; now() < begin + seconds; ++count) {
    std::memcpy(to.data() + count * largeBytes % arenaBytes, from.data(), largeBytes);
    asm volatile("" : : "r"(to.data()) : "memory");
  }
  return static_cast<double>(count * largeBytes) / (now() - begin);
}

// ── the providers ──

/**
 * Each side grants the other memory. A message is a write and a mark after it, with a wake-up if
 * the peer sleeps.
 */
class ProviderChannel {
 public:
  ProviderChannel(const std::string& name, const std::string& address, bool isInitiator)
      : needsPolling_(name != "shm"), provider_(valueOf(openProvider(name))) {
    if (isInitiator) {
      const std::unique_ptr<Listener> listener = valueOf(provider_->listen(address));
      while (endpoint_ == nullptr) endpoint_ = valueOf(listener->accept());
    } else {
      endpoint_ = connect(address);
    }
    // The keys protect nothing here, but cost the same as real ones.
    const std::array<std::byte, streamKeyBytes> key{};
    endpoint_->protect(key, key);
    region_ = valueOf(endpoint_->grant(arenaBytes, Rights::write));
    endpoint_->send(asBytes(region_.token));
    std::array<std::byte, messageBytesMax> message;
    while (endpoint_->receive(message).kind != Arrival::message) endpoint_->flush();
    std::memcpy(&remoteToken_, message.data(), sizeof remoteToken_);
  }

  void write(uint64_t offset, std::span<const std::byte> bytes, unsigned mark, uint64_t value) {
    endpoint_->write(remoteToken_.key, offset, bytes);
    publishMark(mark, value);
  }
  void publishMark(unsigned mark, uint64_t value) {
    endpoint_->publish(remoteToken_.key, mark, value);
    endpoint_->wake();
  }
  uint64_t readMark(unsigned mark) {
    if (needsPolling_) {
      const Arrival::Kind kind = endpoint_->receive(scratch_).kind;
      if (kind != Arrival::nothing && kind != Arrival::woken) fail("the other process has disconnected");
      endpoint_->flush();
    }
    return endpoint_->readMark(region_, mark);
  }
  const std::byte* memory() const { return region_.memory; }

  void send(uint64_t number) {
    const CacheLine line{number};
    write(0, asBytes(line), 0, number);
  }
  uint64_t receive() {
    while (readMark(0) == last_) continue;
    CacheLine line;
    std::memcpy(&line, memory(), sizeof line);
    return last_ = line.number;
  }

 private:
  std::unique_ptr<Endpoint> connect(const std::string& address) {
    for (;; ::usleep(10'000)) {
      Result<std::unique_ptr<Endpoint>> endpoint = provider_->connect(address);
      if (endpoint) return std::move(*endpoint);
    }
  }

  bool needsPolling_;  // data from a network must be received by a call
  std::unique_ptr<Provider> provider_;
  std::unique_ptr<Endpoint> endpoint_;
  Region region_;
  RegionToken remoteToken_;
  uint64_t last_ = 0;
  std::array<std::byte, messageBytesMax> scratch_;
};

/**
 * Messages per second, each written, published and copied out separately. Uses three marks:
 * written, read, total.
 */
double stream(ProviderChannel& channel, bool isInitiator, unsigned marks, size_t bytes, double seconds) {
  const uint64_t slots = std::min<uint64_t>(arenaBytes / bytes, 1024);
  std::vector<std::byte> body(bytes, std::byte{1});
  uint64_t count = 0, read = 0;
  if (isInitiator) {
    const double begin = now();
    for (; count % 64 != 0 || now() < begin + seconds; ++count) {
      while (count - read == slots) read = channel.readMark(marks + 1);
      channel.write(count % slots * bytes, body, marks, count + 1);
    }
    while (read != count) read = channel.readMark(marks + 1);
    const double elapsed = now() - begin;
    channel.publishMark(marks + 2, count);
    return static_cast<double>(count) / elapsed;
  }
  for (uint64_t last = 0; last == 0 || read != last;) {
    for (count = channel.readMark(marks); read != count; ++read) {
      std::memcpy(body.data(), channel.memory() + read % slots * bytes, bytes);
      asm volatile("" : : "r"(body.data()) : "memory");
      if ((read + 1) % (slots / 4) == 0) channel.publishMark(marks + 1, read + 1);
    }
    channel.publishMark(marks + 1, read);
    last = channel.readMark(marks + 2);
  }
  return 0;
}

std::vector<double> measure(const std::string& scenario, const std::string& address, bool isInitiator, double seconds) {
  if (scenario == "copies") return {memcpyRate(seconds)};
  if (scenario == "ring") {
    SharedMemoryChannel ring(address, isInitiator);
    return {roundTrip(ring, isInitiator, seconds)};
  }
  if (scenario == "sockets" || scenario == "epoll") {
    TcpChannel socket(static_cast<uint16_t>(std::stoi(address)), isInitiator, scenario == "epoll");
    const double round = roundTrip(socket, isInitiator, seconds);
    return {round, socket.stream(isInitiator, seconds)};
  }
  ProviderChannel channel(scenario, address, isInitiator);
  const double round = roundTrip(channel, isInitiator, seconds);
  const double many = stream(channel, isInitiator, 1, smallBytes, seconds);
  return {round, many, stream(channel, isInitiator, 4, largeBytes, seconds)};
}

/**
 * (scenario, address, isInitiator, seconds) → numbers. The other process calls it with the opposite
 * `isInitiator`.
 */
Napi::Value call(const Napi::CallbackInfo& info) {
  const bool isInitiator = info[2].As<Napi::Boolean>();
  cpu_set_t cores;
  CPU_ZERO(&cores);
  CPU_SET(isInitiator ? 0 : 1, &cores);
  ::sched_setaffinity(0, sizeof cores, &cores);
  const std::vector<double> numbers =
      measure(info[0].As<Napi::String>(), info[1].As<Napi::String>(), isInitiator, info[3].As<Napi::Number>());
  Napi::Float64Array result = Napi::Float64Array::New(info.Env(), numbers.size());
  std::copy(numbers.begin(), numbers.end(), result.Data());
  return result;
}

Napi::Object begin(Napi::Env env, Napi::Object exports) {
  exports["measure"] = Napi::Function::New(env, call);
  return exports;
}

}  // namespace

NODE_API_MODULE(busy_polling, begin)
