// Threads that take jobs from one queue, oldest first. A job does no I/O and never waits.
#pragma once

#include <pthread.h>
#include <sched.h>

#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <utility>
#include <vector>

namespace bulk {

class JobThreads {
 public:
  using Job = std::function<void()>;

  /// Starts as many of these threads as the system allows.
  explicit JobThreads(size_t count) {
    const auto main = [](void* self) -> void* {
      while (const Job job = static_cast<JobThreads*>(self)->nextJob()) job();
      return nullptr;
    };
    pthread_t thread;
    while (threads_.size() < count && pthread_create(&thread, nullptr, main, this) == 0) {
      pthread_setname_np(thread, "jobs");
      neverDisplace(thread);
      threads_.push_back(thread);
    }
  }

  /// Waits for the running jobs, and drops the others.
  ~JobThreads() {
    {
      const std::lock_guard lock(mutex_);
      isStopping_ = true;
    }
    changed_.notify_all();
    for (const pthread_t thread : threads_) pthread_join(thread, nullptr);
  }

  /// If no thread could be started, the job runs in this call.
  void add(Job job) {
    if (threads_.empty()) return job();
    {
      const std::lock_guard lock(mutex_);
      jobs_.push_back(std::move(job));
    }
    changed_.notify_one();
  }

 private:
  /// Linux often wakes a thread on the core of its waker. A job would then displace the thread that it is
  /// meant to relieve. A thread with the policy `SCHED_BATCH` has the same share of the cores, but displaces
  /// none when it is woken. Another policy that an operator has chosen stays.
  static void neverDisplace(pthread_t thread) {
    const sched_param parameters{};
    if (sched_getscheduler(0) == SCHED_OTHER) pthread_setschedparam(thread, SCHED_BATCH, &parameters);
  }

  /// Empty if the thread must end.
  Job nextJob() {
    std::unique_lock lock(mutex_);
    // Not `wait`: compiled by GCC 12, it needs a newer C++ library than RHEL 9 has.
    while (jobs_.empty() && !isStopping_) changed_.wait_for(lock, std::chrono::hours(1));
    if (isStopping_) return {};
    Job job = std::move(jobs_.front());
    jobs_.pop_front();
    return job;
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Job> jobs_;
  bool isStopping_ = false;
  std::vector<pthread_t> threads_;
};

}  // namespace bulk
