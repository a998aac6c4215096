// Connects a device to Node's event loop, which calls it before the loop sleeps, after it wakes,
// and when a descriptor is readable. Everything runs on the loop's thread.
#pragma once

#include <node_api.h>

#include "uv.h"

namespace rdma {

/** Receives the calls of the event loop. */
class EventLoopHandler {
 public:
  virtual void beforeSleep() = 0;
  virtual void afterSleep() = 0;
  /** The Node environment ends: call `EventLoop::end` now. */
  virtual void onExit() = 0;

 protected:
  ~EventLoopHandler() = default;
};

class ReadableHandler {
 public:
  virtual void onReadable() = 0;

 protected:
  ~ReadableHandler() = default;
};

class EventLoop {
 public:
  /**
   * Deletes itself after `end`, when libuv has closed all handles. The Node environment waits for
   * that.
   */
  static EventLoop* begin(napi_env env, EventLoopHandler& handler);
  void end();

  /** Returns null if the descriptor cannot be watched. It must stay open until `close`. */
  uv_handle_t* watch(int descriptor, ReadableHandler& readable);
  void close(uv_handle_t* handle);

  /**
   * True if the loop is about to wait for events. It may also wait after false: libuv reports that
   * whenever a descriptor was added since its last wait.
   */
  bool willBlock() const;
  /** While this is on, the loop does not wait for events. */
  void keepAwake(bool isAwake);

 private:
  EventLoop() = default;
  uv_handle_t* allocate(uv_handle_type type, void* data);
  void release();

  uv_loop_t* loop_ = nullptr;
  EventLoopHandler* handler_ = nullptr;  // null after `end`, when the handler may be freed
  napi_async_cleanup_hook_handle hook_ = nullptr;
  uv_handle_t* prepare_ = nullptr;
  uv_handle_t* check_ = nullptr;
  uv_handle_t* idle_ = nullptr;
  int references_ = 1;  // open libuv handles, and this object
};

}  // namespace rdma
