// The class `WriteThread` of the addon (`WriteThread` in native.ts).
#pragma once

#include <climits>

#include "../../rdma-binding/native/addon/binding.h"
#include "write_thread.h"

namespace bulk {

class WriteThreadWrap {
 public:
  static Napi::Function define(Napi::Env env) {
    using Class = addon::Class<WriteThreadWrap>;
    return Class::DefineClass(
        env, "WriteThread",
        {Class::method<&WriteThreadWrap::write>("write"),
         Class::method<&WriteThreadWrap::shareCallersCores>("shareCallersCores")});
  }
  static std::unique_ptr<WriteThreadWrap> create() { return std::make_unique<WriteThreadWrap>(); }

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
    void OnOK() override {
      napi_resolve_deferred(Env(), deferred_, Napi::Value::From(Env(), result_));
    }

   private:
    napi_deferred deferred_;
    Napi::Reference<Napi::Value> bytes_;
    std::shared_ptr<WriteThread> thread_;
    WriteThread::Result result_ = 0;
  };

  /// Returns the result, a promise of it, or undefined.
  Napi::Value write(addon::Call& call, uint32_t descriptor, uint32_t offset, Bytes bytes,
                    uint32_t waitMicros) {
    if (!call.require(descriptor <= INT_MAX, "a file descriptor expected")) return {};
    if (!thread_ || !thread_->start({static_cast<int>(descriptor), offset, bytes}))
      return call.env().Undefined();
    const std::chrono::microseconds timeout(waitMicros);
    if (const auto result = thread_->waitFor(timeout))
      return Napi::Value::From(call.env(), *result);
    // Plain Node-API: in a worker that is being terminated this fails, which the C++ wrapper hides.
    napi_deferred deferred;
    napi_value promise;
    if (napi_create_promise(call.env(), &deferred, &promise) != napi_ok)
      return Napi::Value::From(call.env(), thread_->wait());
    (new Waiter(call.info[2], deferred, thread_))->Queue();
    return {call.env(), promise};
  }

  void shareCallersCores() {
    if (thread_) thread_->shareCallersCores();
  }

  std::shared_ptr<WriteThread> thread_ = WriteThread::create();
};

}  // namespace bulk
