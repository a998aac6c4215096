// Runs code that threads share under ThreadSanitizer: a ring with its writer and its reader, which
// are two processes in production, and name lookups beside the caller. The vote board is left out:
// its registers are read during a write on purpose, and the tag detects that (double-fetch.cc).
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <thread>

#include "../../rdma-binding/native/memory/ring.h"
#include "../../rdma-binding/native/rdma/address-resolver.h"
#include "loopback-endpoint.h"

using namespace rdma;

namespace {

constexpr Layout layout{8};
constexpr uint32_t ringId = controlRing;
constexpr int records = 20'000;

/** Each record has a length of its own, and its number in every byte. */
uint32_t lengthOf(int number) { return static_cast<uint32_t>(number * 37 % 9000); }

void require(bool holds) {
  if (!holds) std::abort();
}

void writeAll(LoopbackEndpoint& shared, const Mac& mac, const std::atomic<uint64_t>& consumed) {
  RingWriter ring({shared, 0}, layout, ringId, mac);
  std::vector<std::byte> bytes;
  for (int number = 0; number < records; ++number) {
    bytes.assign(lengthOf(number), static_cast<std::byte>(number));
    RecordContent content{bytes, 0, {}, {}, {}};
    hash(content);
    while (!ring.hasRoom(bytes.size())) {
      require(ring.updateCredit(consumed.load(std::memory_order_acquire)));
      std::this_thread::yield();
    }
    ring.write(content);
    ring.publish();
  }
}

void readAll(LoopbackEndpoint& shared, const Mac& mac, std::atomic<uint64_t>& consumed) {
  RingReader ring({shared, shared.region()}, layout, ringId, mac);
  std::vector<std::byte> bytes(recordBytesMax(ringId));
  for (int number = 0; number < records;) {
    RecordHeader header;
    const RingReader::Next next = ring.next(header);
    require(next != RingReader::Next::broken);
    if (next == RingReader::Next::none) {
      std::this_thread::yield();
      continue;
    }
    Digest hash1, hash2;
    require(header.length == lengthOf(number) && ring.readRecord(header, bytes.data(), hash1, hash2));
    for (uint32_t i = 0; i < header.length; ++i) require(bytes[i] == static_cast<std::byte>(number));
    consumed.store(ring.returnCredit(), std::memory_order_release);
    ++number;
  }
}

void lookup() {
  AddressResolver resolver;
  int tries = 0;
  while (!resolver.tryResolve("localhost:80") && ++tries < 1000) {
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  require(tries < 1000);
}

}  // namespace

int main() {
  const std::array<std::byte, 32> key{};
  const Mac mac(key);
  const Mac other(key);
  LoopbackEndpoint shared(layout.bytes()[0]);
  std::atomic<uint64_t> consumed = 0;
  std::thread writer([&] { writeAll(shared, mac, consumed); });
  readAll(shared, other, consumed);
  writer.join();
  lookup();
  std::printf("%d records, one name lookup\n", records);
}
