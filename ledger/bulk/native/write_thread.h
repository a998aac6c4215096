// A thread that writes to files, one write at a time. Its caller can wait for the result without
// returning to the event loop, and give up waiting if the disk is slow.
#pragma once

#include <pthread.h>
#include <sched.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <memory>
#include <optional>

#include "bytes.h"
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
  void run() {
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
