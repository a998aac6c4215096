#include "event-loop.h"

#include <cstdlib>
#include <initializer_list>
#include <new>

namespace rdma {

namespace {

/** Precedes the memory of each libuv handle: the loop that it belongs to. */
struct HandleOwner {
  alignas(16) EventLoop* loop;
};

HandleOwner* ownerOf(uv_handle_t* handle) {
  return reinterpret_cast<HandleOwner*>(handle) - 1;
}

template <typename T>
T& dataOf(uv_handle_t* handle) {
  return *static_cast<T*>(uv_handle_get_data(handle));
}

void onPoll(uv_handle_t* handle, int status, int) {
  // libuv stops watching a descriptor after an error. Watch it again: the end of the stream may
  // still be unread.
  if (status != 0) uv_poll_start(handle, UV_READABLE, onPoll);
  dataOf<ReadableHandler>(handle).onReadable();
}

}  // namespace

EventLoop* EventLoop::begin(napi_env env, EventLoopHandler& handler) {
  EventLoop* loop = new EventLoop();
  napi_get_uv_event_loop(env, &loop->loop_);
  loop->handler_ = &handler;
  const auto onExit = [](napi_async_cleanup_hook_handle, void* self) {
    if (EventLoopHandler* current = static_cast<EventLoop*>(self)->handler_) current->onExit();
  };
  napi_add_async_cleanup_hook(env, onExit, loop, &loop->hook_);

  loop->prepare_ = loop->allocate(UV_PREPARE, &handler);
  uv_prepare_init(loop->loop_, loop->prepare_);
  uv_prepare_start(loop->prepare_,
                   [](uv_handle_t* h) { dataOf<EventLoopHandler>(h).beforeSleep(); });
  loop->check_ = loop->allocate(UV_CHECK, &handler);
  uv_check_init(loop->loop_, loop->check_);
  uv_check_start(loop->check_, [](uv_handle_t* h) { dataOf<EventLoopHandler>(h).afterSleep(); });
  loop->idle_ = loop->allocate(UV_IDLE, nullptr);
  uv_idle_init(loop->loop_, loop->idle_);
  // These handles do not keep the process alive; only sockets do.
  for (uv_handle_t* handle : {loop->prepare_, loop->check_, loop->idle_}) uv_unref(handle);
  return loop;
}

void EventLoop::end() {
  handler_ = nullptr;
  for (uv_handle_t* handle : {prepare_, check_, idle_}) close(handle);
  release();
}

uv_handle_t* EventLoop::watch(int descriptor, ReadableHandler& readable) {
  uv_handle_t* handle = allocate(UV_POLL, &readable);
  if (uv_poll_init(loop_, handle, descriptor) != 0) {
    std::free(ownerOf(handle));
    --references_;
    return nullptr;
  }
  uv_poll_start(handle, UV_READABLE, onPoll);
  return handle;
}

bool EventLoop::willBlock() const { return uv_backend_timeout(loop_) != 0; }

void EventLoop::keepAwake(bool isAwake) {
  if (isAwake) {
    uv_idle_start(idle_, [](uv_handle_t*) {});
  } else {
    uv_idle_stop(idle_);
  }
}

uv_handle_t* EventLoop::allocate(uv_handle_type type, void* data) {
  void* memory = std::calloc(1, sizeof(HandleOwner) + uv_handle_size(type));
  if (memory == nullptr) std::abort();
  uv_handle_t* handle = reinterpret_cast<uv_handle_t*>(new (memory) HandleOwner{this} + 1);
  uv_handle_set_data(handle, data);
  ++references_;
  return handle;
}

void EventLoop::close(uv_handle_t* handle) {
  uv_close(handle, [](uv_handle_t* closed) {
    EventLoop* loop = ownerOf(closed)->loop;
    std::free(ownerOf(closed));
    loop->release();
  });
}

void EventLoop::release() {
  if (--references_ > 0) return;
  napi_remove_async_cleanup_hook(hook_);
  delete this;
}

}  // namespace rdma
