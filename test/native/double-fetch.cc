// A thread rewrites a register of the vote board with valid and partly written values, while the
// main thread reads it. Each value returned must be one that was checked: a reader that accesses
// the shared memory twice would return other bytes (M24). The argument is the number of reads.
#include <cstdio>
#include <cstdlib>
#include <thread>

#include "../../rdma-binding/native/memory/board.h"
#include "loopback-endpoint.h"

using namespace rdma;

namespace {

constexpr uint32_t registerIndex = 3;
constexpr long long changesMin = 200'000;
constexpr long long readsMax = 400'000'000;
using Words = std::array<uint64_t, registerBytes / sizeof(uint64_t)>;

std::byte* bytesOf(Words& words) noexcept { return reinterpret_cast<std::byte*>(words.data()); }

/**
 * Each valid value has the same number six times. Between two of them, half of another value is
 * written without a tag.
 */
void rewriteRegister(LoopbackEndpoint& shared, Layout layout, const Mac& mac, const std::atomic<bool>& isDone) {
  BoardWriter writer({shared, 0}, layout, mac);
  for (uint64_t number = 1; !isDone.load(std::memory_order_relaxed); ++number) {
    Words words;
    words.fill(number);
    writer.write(registerIndex, bytesOf(words));
    const uint64_t at = layout.registersAt() + registerIndex * sizeof(Register);
    words.fill(~number);
    shared.write(0, at, {bytesOf(words), registerBytes / 2});
  }
}

}  // namespace

int main(int count, char** arguments) {
  const long long reads = count > 1 ? std::atoll(arguments[1]) : 1'000'000;
  const Layout layout{8};
  const std::array<std::byte, 32> key{};
  const Mac mac(key);
  LoopbackEndpoint shared(layout.bytes()[0]);
  std::atomic<bool> isDone = false;
  std::thread writerThread([&] { rewriteRegister(shared, layout, mac, isDone); });

  BoardReader reader({shared, shared.region()}, layout, mac);
  long long changed = 0;
  long long invalid = 0;
  long long wrong = 0;
  // On a busy machine the threads may share a core for a while, so the reads go on until they have raced enough.
  for (long long i = 0; i < reads || (changed < changesMin && i < readsMax); ++i) {
    Words words;
    const BoardReader::ReadResult result = reader.read(registerIndex, bytesOf(words));
    if (result == BoardReader::ReadResult::invalid) ++invalid;
    if (result != BoardReader::ReadResult::changed) continue;
    ++changed;
    for (const uint64_t word : words) {
      if (word == words[0]) continue;
      ++wrong;
      break;
    }
  }
  isDone = true;
  writerThread.join();
  std::printf("%lld reads, %lld new values, %lld rejected, %lld differ from the checked bytes\n", reads, changed, invalid,
              wrong);
  // If one of these is 0, the two threads did not run at the same time.
  return wrong == 0 && changed > 0 && invalid > 0 ? 0 : 1;
}
