// The class `WriteThread` of the addon (`WriteThread` in native.ts).
#pragma once

#include <climits>

#include "arguments.h"
#include "write_thread.h"

namespace bulk {

class WriteThreadWrap : public Napi::ObjectWrap<WriteThreadWrap> {
 public:
  static Napi::Function define(Napi::Env env) {
    return DefineClass(env, "WriteThread", {InstanceMethod<&WriteThreadWrap::write>("write")});
  }

  explicit WriteThreadWrap(const Napi::CallbackInfo& info)
      : ObjectWrap(info), thread_(WriteThread::create()) {}

 private:
  /// Waits in libuv's pool for a write that takes long. Deletes itself. Node does not free the
  /// memory of a worker thread while such work is pending.
  class Waiter : public Napi::AsyncWorker {
   public:
    Waiter(Napi::Value bytes, napi_deferred deferred, std::shared_ptr<WriteThread> thread)
        : AsyncWorker(bytes.Env()),
          deferred_(deferred),
          bytes_(Napi::Persistent(bytes)),
          thread_(std::move(thread)) {}
    void Execute() override { result_ = thread_->wait(); }
    void OnOK() override { napi_resolve_deferred(Env(), deferred_, toNumber(Env(), result_)); }

   private:
    napi_deferred deferred_;
    Napi::Reference<Napi::Value> bytes_;
    std::shared_ptr<WriteThread> thread_;
    WriteThread::Result result_ = 0;
  };

  static Napi::Value toNumber(Napi::Env env, WriteThread::Result result) {
    return Napi::Number::New(env, static_cast<double>(result));
  }

  /// (descriptor, offset, bytes, waitMicros) → the result, a promise of it, or undefined
  Napi::Value write(const Napi::CallbackInfo& info) {
    Arguments arguments(info);
    const uint32_t descriptor = arguments.number();
    const uint32_t offset = arguments.number();
    const Bytes bytes = arguments.bytes();
    const std::chrono::microseconds timeout(arguments.number());
    arguments.require(descriptor <= INT_MAX, "a file descriptor expected");
    if (!arguments.good()) return {};
    if (!thread_ || !thread_->start({static_cast<int>(descriptor), offset, bytes}))
      return info.Env().Undefined();
    if (const auto result = thread_->waitFor(timeout)) return toNumber(info.Env(), *result);
    // Plain Node-API: in a worker that is being terminated this fails, which the C++ wrapper hides.
    napi_deferred deferred;
    napi_value promise;
    if (napi_create_promise(info.Env(), &deferred, &promise) != napi_ok)
      return toNumber(info.Env(), thread_->wait());
    (new Waiter(info[2], deferred, thread_))->Queue();
    return {info.Env(), promise};
  }

  std::shared_ptr<WriteThread> thread_;
};

}  // namespace bulk
