// Lets one thread wake another, with one system call on each side. A condition variable with its mutex
// takes up to twice as many, and a semaphore of POSIX has no portable timeout on the monotonic clock.
#pragma once

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <ctime>

namespace bulk {

/// The receiver sees all that the sender wrote before it sent. One thread receives at a time.
class WakeUp {
 public:
  void send() {
    isSent_ = 1;
    syscall(SYS_futex, &isSent_, FUTEX_WAKE_PRIVATE, 1, nullptr, nullptr, 0);
  }

  void receive() {
    while (isSent_.exchange(0) == 0) sleep(nullptr);
  }

  /// False if nothing was sent within `timeout`.
  bool receiveWithin(std::chrono::microseconds timeout) {
    using namespace std::chrono;
    const auto end = steady_clock::now() + timeout;
    while (isSent_.exchange(0) == 0) {
      const nanoseconds left = end - steady_clock::now();
      if (left <= 0s) return false;
      const timespec limit{left / 1s, (left % 1s).count()};
      sleep(&limit);
    }
    return true;
  }

 private:
  /// Returns at once if the wake-up was sent meanwhile. It may also return without a cause.
  void sleep(const timespec* limit) {
    syscall(SYS_futex, &isSent_, FUTEX_WAIT_PRIVATE, 0, limit, nullptr, 0);
  }

  std::atomic<uint32_t> isSent_ = 0;
};

}  // namespace bulk
