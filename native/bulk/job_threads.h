// The threads of the process that take jobs from one queue, oldest first. A job does no I/O and never waits.
#pragma once

#include <pthread.h>
#include <sched.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

namespace bulk {

class JobThreads {
 public:
  /// Whoever adds jobs. `running` is guarded by the mutex of the threads.
  struct Owner {
    size_t running = 0;
  };

  /// All JavaScript threads get the same, so that their number does not multiply these threads.
  static std::shared_ptr<JobThreads> share() {
    static std::mutex mutex;
    static std::weak_ptr<JobThreads> existing;
    const std::lock_guard lock(mutex);
    std::shared_ptr<JobThreads> threads = existing.lock();
    if (!threads) existing = threads = std::make_shared<JobThreads>();
    return threads;
  }

  ~JobThreads() {
    {
      const std::lock_guard lock(mutex_);
      isStopping_ = true;
    }
    changed_.notify_all();
    for (const pthread_t thread : threads_) pthread_join(thread, nullptr);
  }

  /// Starts `count` further threads, as far as `totalMax` and the system allow.
  void grow(size_t count, size_t totalMax) {
    const auto main = [](void* self) -> void* {
      static_cast<JobThreads*>(self)->runJobs();
      return nullptr;
    };
    const std::lock_guard lock(mutex_);
    const size_t total = std::min(totalMax, threads_.size() + count);
    pthread_t thread;
    while (threads_.size() < total && pthread_create(&thread, nullptr, main, this) == 0) {
      pthread_setname_np(thread, "jobs");
      neverDisplace(thread);
      threads_.push_back(thread);
    }
  }

  /// If no thread could be started, the job runs in this call.
  void add(Owner& owner, std::function<void()> work) {
    std::unique_lock lock(mutex_);
    if (threads_.empty()) {
      lock.unlock();
      return work();
    }
    jobs_.push_back({&owner, std::move(work)});
    lock.unlock();
    changed_.notify_one();
  }

  /// Waits for the running jobs of this owner, and drops its others.
  void cancel(Owner& owner) {
    std::unique_lock lock(mutex_);
    std::erase_if(jobs_, [&](const Job& job) { return job.owner == &owner; });
    while (owner.running > 0) wait(finished_, lock);
  }

 private:
  struct Job {
    Owner* owner;
    std::function<void()> work;
  };

  /// Linux often wakes a thread on the core of its waker. A job would then displace the thread that it is
  /// meant to relieve. A thread with the policy `SCHED_BATCH` has the same share of the cores, but displaces
  /// none when it is woken. Another policy that an operator has chosen stays.
  static void neverDisplace(pthread_t thread) {
    const sched_param parameters{};
    if (sched_getscheduler(0) == SCHED_OTHER) pthread_setschedparam(thread, SCHED_BATCH, &parameters);
  }

  static void wait(std::condition_variable& condition, std::unique_lock<std::mutex>& lock) {
    // Not `wait`: compiled by GCC 12, it needs a newer C++ library than RHEL 9 has.
    condition.wait_for(lock, std::chrono::hours(1));
  }

  void runJobs() {
    std::unique_lock lock(mutex_);
    while (!isStopping_) {
      if (jobs_.empty()) {
        wait(changed_, lock);
        continue;
      }
      const Job job = std::move(jobs_.front());
      jobs_.pop_front();
      ++job.owner->running;
      lock.unlock();
      job.work();
      lock.lock();
      if (--job.owner->running == 0) finished_.notify_all();
    }
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  std::condition_variable finished_;
  std::deque<Job> jobs_;
  bool isStopping_ = false;
  std::vector<pthread_t> threads_;
};

}  // namespace bulk
