// The main thread writes a valid value into a register of the vote board and reads it, again and
// again, while another thread overwrites a part of the register. Each value returned must be one
// that was checked: a reader that accesses the shared memory twice would return other bytes (M24).
// The argument is the number of reads.
//
// Every read begins with a new valid value, so that any moment is a good one for the other thread.
// The threads therefore race enough even if they share a core, and the work is the same on any machine.
#include <cstdio>
#include <cstdlib>
#include <thread>

#include "../../rdma-binding/native/memory/board.h"
#include "loopback-endpoint.h"

using namespace rdma;

namespace {

constexpr uint32_t registerIndex = 3;
constexpr unsigned pauseStepsMax = 1024;
using Words = std::array<uint64_t, registerBytes / sizeof(uint64_t)>;

std::byte* bytesOf(Words& words) noexcept { return reinterpret_cast<std::byte*>(words.data()); }

/** Overwrites half of the register without a tag. The pauses vary, so that some reads pass between two writes. */
void damageRegister(LoopbackEndpoint& shared, uint64_t at, const std::atomic<bool>& isDone) {
  Words zeros{};
  for (unsigned round = 0; !isDone.load(std::memory_order_relaxed); ++round) {
    shared.write(0, at, {bytesOf(zeros), registerBytes / 2});
    for (unsigned pause = round % pauseStepsMax; pause > 0 && !isDone.load(); --pause) continue;
  }
}

}  // namespace

int main(int count, char** arguments) {
  const long long reads = count > 1 ? std::atoll(arguments[1]) : 1'000'000;
  const Layout layout{8};
  const std::array<std::byte, 32> key{};
  const Mac mac(key);
  LoopbackEndpoint shared(layout.bytes()[0]);
  const uint64_t at = layout.registersAt() + registerIndex * sizeof(Register);
  std::atomic<bool> isDone = false;
  std::thread damagingThread([&] { damageRegister(shared, at, isDone); });

  BoardWriter writer({shared, 0}, layout, mac);
  const LocalRegion local{shared, shared.region()};
  BoardReader reader(local, layout, mac);
  long long raced = 0;
  long long wrong = 0;
  for (long long number = 1; number <= reads; ++number) {
    Words valid;
    valid.fill(number);
    writer.write(registerIndex, bytesOf(valid));
    Words words;
    if (reader.read(registerIndex, bytesOf(words)) != BoardReader::ReadResult::changed) continue;
    if (words != valid) ++wrong;
    local.copy(at, bytesOf(words), registerBytes);
    if (words != valid) ++raced;
  }
  isDone = true;
  damagingThread.join();
  std::printf("%lld reads, %lld raced with a write, %lld differ from the checked bytes\n", reads, raced, wrong);
  return wrong == 0 && raced > 0 ? 0 : 1;
}
