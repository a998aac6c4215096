// Collects the events of all connections in each turn of the event loop, and delivers them to
// JavaScript in one call. Everything runs on the loop's thread, and nothing blocks.
//
// After each turn, either the peers know that this side sleeps, or the loop is kept awake. Polling
// is the latter: the loop goes round without waiting, and serves its sockets and timers as always.
#pragma once

#include <napi.h>

#include <chrono>
#include <map>
#include <optional>

#include "connection.h"

namespace rdma {

class Reactor : EventLoopHandler, ReadableHandler {
 public:
  /**
   * `onBurst` is called with the number of events. `pollTime`: how long the loop stays awake after
   * a burst or a flush.
   */
  Reactor(Napi::Env env, std::unique_ptr<Provider> provider, Burst burst, Napi::Function onBurst,
          std::chrono::microseconds pollTime);
  ~Reactor() { shutDown(); }

  Result<bool> listen(const std::string& address);
  /** Returns 0 if no peer listens at the address. */
  int32_t connect(const std::string& address);
  /** The same over a connected socket. The descriptor is duplicated; the caller closes its own. */
  int32_t connectOver(int descriptor);
  /**
   * Takes over an accepted connection. The descriptor is duplicated; the caller closes its own.
   * `received`: the bytes that were read from it.
   */
  Result<bool> adopt(int descriptor, std::span<const std::byte> received);
  const std::string& connectFailure() const { return connectFailure_; }
  std::string takeAcceptFailure() { return std::exchange(acceptFailure_, {}); }
  Connection* find(int32_t id);
  void remove(int32_t id);
  /** Takes another turn before the loop sleeps, even if this device was ready for that. */
  void stayAwake();
  void flush();
  void holdPayload(bool isHeld);
  uint32_t countUnsentPayload();
  /** Returns false if no peer can connect to this device. */
  bool heartbeat();
  /** Closes the listener and all connections. Later calls do nothing. */
  void shutDown();

 private:
  void beforeSleep() override;
  void afterSleep() override;
  void onExit() override { shutDown(); }
  void onReadable() override;  // the listener

  int32_t add(std::unique_ptr<Endpoint> endpoint);
  /** Reads all connections, and delivers their events. False if there were none. */
  bool turn();
  void readConnections();
  uint64_t unreadPayloadBytes() const;
  void deliverBurst();
  bool tryToSleep();
  void setSleeping(bool isAsleep);
  bool hasWork() const;

  Napi::Env env_;
  Napi::FunctionReference onBurst_;
  Napi::AsyncContext context_;
  EventLoop* loop_;
  std::unique_ptr<Provider> provider_;
  std::unique_ptr<Listener> listener_;
  uv_handle_t* listenerHandle_ = nullptr;
  std::string connectFailure_, acceptFailure_;
  Burst burst_;
  std::map<int32_t, std::unique_ptr<Connection>> connections_;
  int32_t lastId_ = 0;
  int32_t lastFirst_ = 0;
  bool isPayloadDeferred_ = false;
  bool isAsleep_ = false;
  const std::chrono::microseconds pollTime_;
  std::optional<std::chrono::steady_clock::time_point> pollsUntil_;  // empty unless it polls
};

}  // namespace rdma
