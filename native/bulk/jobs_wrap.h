// The jobs of one JavaScript thread (`NativeJobs` in native.ts). They have threads of their own,
// because all threads of libuv's pool may be waiting for the disk. JavaScript keeps the arguments of a
// job alive until it has the result.
#pragma once

#include "../../rdma-binding/native/addon/binding.h"
#include "../../rdma-binding/native/addon/sha256.h"
#include "assemble.h"
#include "job_threads.h"
#include "storage_wrap.h"

namespace bulk {

class Jobs {
 public:
  static Napi::Object define(Napi::Env env) {
    Napi::Object exports = Napi::Object::New(env);
    addon::setFunction<start>(exports, "start");
    addon::setFunction<sha256>(exports, "sha256");
    addon::setFunction<join>(exports, "join");
    addon::setFunction<mergeEntries>(exports, "mergeEntries");
    addon::setFunction<concat>(exports, "concat");
    addon::setFunction<findCreators>(exports, "findCreators");
    if (hasFastCrc32()) addon::setFunction<crc32>(exports, "crc32");
    return exports;
  }

  /// Returns the number of the job. `work` returns an integer, with which `onResult` is called.
  static uint32_t add(addon::Call& call, auto work) {
    Jobs* const self = of(call.env());
    if (!call.require(self != nullptr, "the threads for jobs were not started")) return 0;
    if (self->pending_++ == 0) napi_ref_threadsafe_function(call.env(), self->onResult_);
    self->threads_->add(self->owner_, [work, number = self->nextNumber_, onResult = self->onResult_] {
      auto* const result = new Result{number, work()};
      if (napi_call_threadsafe_function(onResult, result, napi_tsfn_nonblocking) != napi_ok)
        delete result;
    });
    return self->nextNumber_++;
  }

 private:
  using Digest = std::span<uint8_t, 32>;
  struct Result {
    uint32_t number;
    int64_t value;
  };

  explicit Jobs(napi_threadsafe_function onResult) : onResult_(onResult) {}
  ~Jobs() { threads_->cancel(owner_); }

  /// Null before `start`, and once the JavaScript thread ends.
  static Jobs* of(Napi::Env env) { return env.GetInstanceData<Jobs>(); }

  static void start(addon::Call& call, uint32_t threadCount, uint32_t threadsMax,
                    Napi::Value callback) {
    const napi_env env = call.env();
    if (!call.require(of(env) == nullptr, "the threads for jobs are running already")) return;
    napi_threadsafe_function onResult;
    const napi_status status =
        napi_create_threadsafe_function(env, callback, nullptr, Napi::String::New(env, "bulk job"), 0,
                                        1, nullptr, nullptr, nullptr, deliver, &onResult);
    if (!call.require(status == napi_ok, "a function for the results expected")) return;
    napi_unref_threadsafe_function(env, onResult);
    auto* const self = new Jobs(onResult);
    self->threads_->grow(threadCount, threadsMax);
    napi_set_instance_data(env, self, nullptr, nullptr);
    // Hooks run in reverse order, so the jobs end before Node frees `onResult` and the arguments.
    napi_add_env_cleanup_hook(env, stop, env);
  }

  static void stop(void* context) {
    const auto env = static_cast<napi_env>(context);
    delete of(env);
    napi_set_instance_data(env, nullptr, nullptr, nullptr);
  }

  /// Plain Node-API: in a worker that is being terminated the call fails, which is no error.
  static void deliver(napi_env env, napi_value callback, void*, void* data) {
    const std::unique_ptr<Result> result(static_cast<Result*>(data));
    Jobs* const self = env == nullptr ? nullptr : of(env);
    if (self == nullptr) return;
    if (--self->pending_ == 0) napi_unref_threadsafe_function(env, self->onResult_);
    napi_value arguments[2];
    napi_create_uint32(env, result->number, &arguments[0]);
    napi_create_int64(env, result->value, &arguments[1]);
    napi_call_function(env, callback, callback, 2, arguments, nullptr);
  }

  static uint32_t sha256(addon::Call& call, Bytes bytes, Digest digest) {
    return add(call, [=] {
      addon::Sha256().update(bytes).finish(digest.data());
      return 0;
    });
  }

  /// Further arguments: the lengths and the envelopes of each batch.
  static uint32_t join(addon::Call& call, std::span<uint8_t> data, Digest dataHash) {
    std::vector<EncodedBatch> batches;
    // Braces: evaluated in this order.
    while (call.hasMore()) batches.push_back({call.next<Bytes>(), call.next<Bytes>(), {}, {}});
    return add(call, [=] { return bulk::join(batches, data, dataHash.data()); });
  }

  static uint32_t mergeEntries(addon::Call& call, storage::Entries into, std::span<uint32_t> filter,
                               std::span<uint32_t> shifts) {
    return add(call, [merge = storage::prepareMerge(call, into, filter, shifts)] {
      merge();
      return 0;
    });
  }

  static uint32_t findCreators(addon::Call& call, Bytes data, std::span<uint32_t> words) {
    return add(call, storage::prepareCreatorSearch(call, data, words));
  }

  static uint32_t crc32(addon::Call& call, Bytes bytes) {
    return add(call, [=] { return bulk::crc32(bytes, 0); });
  }

  /// Further arguments: the parts.
  static uint32_t concat(addon::Call& call, std::span<uint8_t> into) {
    std::vector<Bytes> parts;
    size_t bytes = 0;
    while (call.hasMore()) bytes += parts.emplace_back(call.next<Bytes>()).size();
    call.require(bytes <= into.size(), "room for all parts expected");
    return add(call, [=] {
      size_t at = 0;
      for (const Bytes part : parts) {
        copy(into.data() + at, part);
        at += part.size();
      }
      return 0;
    });
  }

  const napi_threadsafe_function onResult_;
  uint32_t nextNumber_ = 0;
  size_t pending_ = 0;
  const std::shared_ptr<JobThreads> threads_ = JobThreads::share();
  JobThreads::Owner owner_;
};

}  // namespace bulk
