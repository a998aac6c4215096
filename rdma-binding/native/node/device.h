// The class `Device` of interface.ts: converts arguments, and calls the reactor and its
// connections.
#pragma once

#include <napi.h>

#include <memory>

#include "reactor.h"

namespace rdma {

class Device final : public Napi::ObjectWrap<Device> {
 public:
  static Napi::Function define(Napi::Env env);

  /**
   * `(provider, events, inbox, onBurst)`. Throws an Error with the reason if the provider is not
   * available.
   */
  explicit Device(const Napi::CallbackInfo& info);

 private:
  Napi::Value listen(const Napi::CallbackInfo& info);
  Napi::Value connect(const Napi::CallbackInfo& info);
  Napi::Value connectOver(const Napi::CallbackInfo& info);
  Napi::Value adopt(const Napi::CallbackInfo& info);
  Napi::Value send(const Napi::CallbackInfo& info);
  Napi::Value protect(const Napi::CallbackInfo& info);
  Napi::Value grantLinkRegions(const Napi::CallbackInfo& info);
  Napi::Value link(const Napi::CallbackInfo& info);
  Napi::Value writeRegister(const Napi::CallbackInfo& info);
  Napi::Value grant(const Napi::CallbackInfo& info);
  Napi::Value writeLocal(const Napi::CallbackInfo& info);
  Napi::Value read(const Napi::CallbackInfo& info);
  Napi::Value pushRecord(const Napi::CallbackInfo& info);
  Napi::Value flush(const Napi::CallbackInfo& info);
  Napi::Value heartbeat(const Napi::CallbackInfo& info);
  Napi::Value disconnect(const Napi::CallbackInfo& info);
  Napi::Value close(const Napi::CallbackInfo& info);

  // One-sided operations for conformance tests and benchmarks.
  Napi::Value fence(const Napi::CallbackInfo& info);
  Napi::Value write(const Napi::CallbackInfo& info);
  Napi::Value publish(const Napi::CallbackInfo& info);
  Napi::Value inspect(const Napi::CallbackInfo& info);
  Napi::Value readMark(const Napi::CallbackInfo& info);

  Connection* connectionOf(const Napi::Value& id) noexcept;
  Napi::Value grantRegions(const Napi::CallbackInfo& info, std::span<const uint64_t> sizes,
                           Rights rights) noexcept;

  Napi::Reference<Napi::Value> events_;
  Napi::Reference<Napi::Value> inbox_;
  std::unique_ptr<Reactor> reactor_;
  bool isOpen_ = false;
};

}  // namespace rdma
