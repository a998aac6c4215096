// Declares the few libuv functions that are used here, as <uv.h> does. No npm package contains that
// header, but Node exports the functions. Handles are opaque memory of `uv_handle_size` bytes.
#pragma once

#include <cstddef>

struct uv_loop_s;
using uv_loop_t = uv_loop_s;
struct uv_handle_t;

extern "C" {
enum uv_handle_type { UV_CHECK = 2, UV_IDLE = 6, UV_POLL = 8, UV_PREPARE = 9 };
enum uv_poll_event { UV_READABLE = 1 };
using uv_cb = void (*)(uv_handle_t*);
using uv_poll_cb = void (*)(uv_handle_t*, int status, int events);

size_t uv_handle_size(uv_handle_type);
void* uv_handle_get_data(const uv_handle_t*);
void uv_handle_set_data(uv_handle_t*, void*);
void uv_close(uv_handle_t*, uv_cb);
void uv_unref(uv_handle_t*);
int uv_backend_timeout(const uv_loop_t*);

int uv_check_init(uv_loop_t*, uv_handle_t*);
int uv_check_start(uv_handle_t*, uv_cb);
int uv_idle_init(uv_loop_t*, uv_handle_t*);
int uv_idle_start(uv_handle_t*, uv_cb);
int uv_idle_stop(uv_handle_t*);
int uv_prepare_init(uv_loop_t*, uv_handle_t*);
int uv_prepare_start(uv_handle_t*, uv_cb);
int uv_poll_init(uv_loop_t*, uv_handle_t*, int descriptor);
int uv_poll_start(uv_handle_t*, int events, uv_poll_cb);
}
