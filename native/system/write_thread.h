// A thread that writes to files, one write at a time. Its caller can wait for the result without
// returning to the event loop, and give up waiting if the disk is slow. `base/io/urgent-writes.ts` gives
// the reasons. The thread asks for a short time slice, which makes a lone transaction a further 5 % faster.
#pragma once

#include <pthread.h>
#include <sched.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <memory>
#include <optional>

#include "../bytes.h"
#include "wake_up.h"

namespace bulk {

class WriteThread {
 public:
  struct Write {
    int descriptor;
    off_t offset;
    /// Must stay valid until the result is taken.
    Bytes bytes;
  };
  /// The number of bytes that were written, or the negative error number.
  using Result = ssize_t;

  /// Null if the system has no thread to spare.
  static std::shared_ptr<WriteThread> create() {
    auto self = std::make_shared<WriteThread>();
    const auto main = [](void* self) -> void* {
      static_cast<WriteThread*>(self)->run();
      return nullptr;
    };
    pthread_t thread;
    if (pthread_create(&thread, nullptr, main, self.get()) != 0) return nullptr;
    self->thread_ = thread;
    pthread_setname_np(thread, "journal");
    return self;
  }

  ~WriteThread() {
    isStopping_ = true;
    started_.send();
    if (thread_) pthread_join(*thread_, nullptr);
  }

  /// Gives the thread the cores that the caller may use now.
  void shareCallersCores() {
    cpu_set_t cores;
    if (sched_getaffinity(0, sizeof cores, &cores) == 0)
      pthread_setaffinity_np(*thread_, sizeof cores, &cores);
  }

  /// False if the result of the last write was not taken yet.
  bool start(const Write& write) {
    if (isBusy_.exchange(true)) return false;
    write_ = write;
    started_.send();
    return true;
  }

  /// Takes the result. Nothing if the write takes longer than `timeout`.
  std::optional<Result> waitFor(std::chrono::microseconds timeout) {
    if (!finished_.receiveWithin(timeout)) return std::nullopt;
    return takeResult();
  }

  /// Takes the result.
  Result wait() {
    finished_.receive();
    return takeResult();
  }

 private:
  /// Since Linux 6.12, a thread with a shorter time slice displaces others when it is woken. A durable
  /// write wakes this one up to four times for microseconds, and the disk would stand still each time
  /// until the core is free. The thread gets no larger share of the core. Older kernels ignore the call.
  static void requestShortSlice() {
    // `sched_attr` of the kernel, which the C library declares only since version 2.41.
    struct {
      uint32_t size, policy;
      uint64_t flags;
      int32_t nice;
      uint32_t priority;
      uint64_t sliceNs, deadlineNs, periodNs;
    } attributes{};
    if (syscall(SYS_sched_getattr, 0, &attributes, sizeof attributes, 0) != 0) return;
    attributes.sliceNs = 100'000;  // the least that Linux grants
    if (attributes.policy == SCHED_OTHER) syscall(SYS_sched_setattr, 0, &attributes, 0);
  }

  void run() {
    requestShortSlice();
    for (started_.receive(); !isStopping_; started_.receive()) {
      const auto& [descriptor, offset, bytes] = write_;
      do result_ = ::pwrite(descriptor, bytes.data(), bytes.size(), offset);
      while (result_ < 0 && errno == EINTR);
      if (result_ < 0) result_ = -errno;
      finished_.send();
    }
  }

  Result takeResult() {
    const Result result = result_;
    isBusy_ = false;
    return result;
  }

  /// The thread owns `write_` and `result_` from the first of these wake-ups until the second.
  WakeUp started_, finished_;
  Write write_{};
  Result result_ = 0;
  std::atomic<bool> isBusy_ = false, isStopping_ = false;
  std::optional<pthread_t> thread_;
};

}  // namespace bulk
