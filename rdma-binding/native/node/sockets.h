// The functions of sockets.ts, which Node does not have.
#pragma once

#include <napi.h>

namespace rdma {

/** `()`: the descriptors of two stream sockets that are connected with each other. */
Napi::Value socketPair(const Napi::CallbackInfo& info);
/** `(descriptor)`: another descriptor of the same socket. */
Napi::Value duplicateSocket(const Napi::CallbackInfo& info);

}  // namespace rdma
