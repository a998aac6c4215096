// Checks that two connected peers neither allocate nor map memory for a register or a record.
// Arguments: a provider and an address.
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>

#include "../../rdma-binding/native/memory/link.h"

namespace {

/** Counts all allocations of this process, by the functions below. */
long allocations = 0;

}  // namespace

extern "C" {
void* __libc_malloc(size_t);
void* __libc_calloc(size_t, size_t);
void* __libc_realloc(void*, size_t);

void* malloc(size_t bytes) {
  ++allocations;
  return __libc_malloc(bytes);
}
void* calloc(size_t count, size_t bytes) {
  ++allocations;
  return __libc_calloc(count, bytes);
}
void* realloc(void* memory, size_t bytes) {
  ++allocations;
  return __libc_realloc(memory, bytes);
}
void* mmap(void* at, size_t bytes, int may, int how, int file, off_t offset) noexcept {
  ++allocations;
  return reinterpret_cast<void*>(::syscall(SYS_mmap, at, bytes, may, how, file, offset));
}
}

using namespace rdma;

namespace {

constexpr Layout layout{8};
using Tokens = std::array<RegionToken, linkRegions>;

void require(bool holds, const char* what) {
  if (holds) return;
  std::fprintf(stderr, "%s\n", what);
  std::exit(1);
}

class TestPeer {
 public:
  explicit TestPeer(std::unique_ptr<Endpoint> endpoint) : endpoint_(std::move(endpoint)) {}

  void grantRegions() {
    const std::array<std::byte, streamKeyBytes> key{};
    endpoint_->protect(key, key);
    Tokens tokens;
    for (size_t i = 0; i < linkRegions; ++i) {
      Result<Region> region = endpoint_->grant(layout.bytes()[i], Rights::write);
      require(static_cast<bool>(region), "granting a region failed");
      regions_[i] = *region;
      tokens[i] = region->token;
    }
    require(endpoint_->send(std::as_bytes(std::span(tokens))) == Code::ok, "sending failed");
  }

  void createLink() {
    while (endpoint_->receive(inbox_).kind != Arrival::message) endpoint_->flush();
    Tokens remoteTokens;
    std::memcpy(&remoteTokens, inbox_.data(), sizeof remoteTokens);
    const std::array<std::byte, macKeysBytes> key{};
    link_ = std::make_unique<Link>(*endpoint_, regions_, std::array{remoteTokens[0].key, remoteTokens[1].key}, layout,
                                   makeLinkKeys(key, key));
  }

  void sendAll() {
    static const std::array<std::byte, 5000> bytes{};
    link_->writeRegister(3, bytes.data());
    for (const uint32_t ring : {proposalRing, controlRing, payloadRing}) {
      RecordContent content{bytes, 0, {}, {}, {}};
      hash(content);
      link_->pushRecord(ring, content);
    }
    link_->flush();
  }

  /** Returns the number of received events. */
  size_t receiveAll() {
    while (endpoint_->receive(inbox_).kind == Arrival::woken) continue;
    Burst burst(events_, inbox_);
    require(link_->readUrgent(0, true, burst) == DisconnectReason::none, "invalid register or record");
    require(link_->readPayload(0, burst) == DisconnectReason::none, "invalid payload");
    require(link_->heartbeat() == DisconnectReason::none, "missing heartbeats");
    return burst.count();
  }

 private:
  std::unique_ptr<Endpoint> endpoint_;
  std::array<Region, linkRegions> regions_;
  std::unique_ptr<Link> link_;
  std::vector<std::byte> inbox_ = std::vector<std::byte>(4 << 20);
  std::array<Event, 64> events_;
};

}  // namespace

int main(int, char** arguments) {
  const std::string name = arguments[1];
  const std::string address = arguments[2];
  std::unique_ptr<Provider> provider = std::move(*openProvider(name));
  std::unique_ptr<Listener> listener = std::move(*provider->listen(address));
  TestPeer initiator(std::move(*provider->connect(address)));
  std::unique_ptr<Endpoint> accepted;
  while (accepted == nullptr) accepted = std::move(*listener->accept());
  TestPeer other(std::move(accepted));
  for (TestPeer* peer : {&initiator, &other}) peer->grantRegions();
  for (TestPeer* peer : {&initiator, &other}) peer->createLink();

  constexpr int rounds = 20'000;
  size_t received = 0;
  for (int round = -100; round < rounds; ++round) {
    if (round == 0) allocations = 0;
    for (TestPeer* peer : {&initiator, &other}) peer->sendAll();
    for (TestPeer* peer : {&initiator, &other}) received += peer->receiveAll();
  }
  const long allocated = allocations;
  std::printf("%s: %zu registers and records, %ld allocations\n", name.c_str(), received, allocated);
  return allocated == 0 && received > 3 * rounds ? 0 : 1;
}
