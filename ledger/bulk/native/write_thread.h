// A thread that writes to files, one write at a time. Its caller can wait for the result without
// returning to the event loop, and give up waiting if the disk is slow.
#pragma once

#include <pthread.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "bytes.h"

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
    change([&] { isStopping_ = true; });
    if (thread_) pthread_join(*thread_, nullptr);
  }

  /// False if the result of the last write was not taken yet.
  bool start(const Write& write) {
    bool wasIdle;
    change([&] {
      wasIdle = !write_ && !result_;
      if (wasIdle) write_ = write;
    });
    return wasIdle;
  }

  /// Takes the result. Nothing if the write takes longer than `timeout`.
  std::optional<Result> waitFor(std::chrono::microseconds timeout) {
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, timeout, [&] { return result_.has_value(); });
    return std::exchange(result_, std::nullopt);
  }

  /// Takes the result.
  Result wait() {
    std::optional<Result> result;
    while (!result) result = waitFor(std::chrono::hours(1));
    return *result;
  }

 private:
  void run() {
    while (const std::optional<Write> write = nextWrite()) {
      Result result;
      const auto& [descriptor, offset, bytes] = *write;
      do result = ::pwrite(descriptor, bytes.data(), bytes.size(), offset);
      while (result < 0 && errno == EINTR);
      if (result < 0) result = -errno;
      change([&] {
        write_.reset();
        result_ = result;
      });
    }
  }

  /// Nothing if the thread must end.
  std::optional<Write> nextWrite() {
    std::unique_lock lock(mutex_);
    // Not `wait`: compiled by GCC 12, it needs a newer C++ library than RHEL 9 has.
    while (!write_ && !isStopping_) changed_.wait_for(lock, std::chrono::hours(1));
    return write_;
  }

  /// Notifies after the mutex is released, so that the woken thread does not wait for it.
  void change(auto&& action) {
    {
      const std::lock_guard lock(mutex_);
      action();
    }
    changed_.notify_all();
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  std::optional<Write> write_;
  std::optional<Result> result_;
  bool isStopping_ = false;
  std::optional<pthread_t> thread_;
};

}  // namespace bulk
