// The function `socketOwner` of socket-owner.ts.
#pragma once

#include <napi.h>

namespace rdma {

/**
 * `(address, port, peerAddress, peerPort)`: the user ID of the process with this TCP socket, or -1
 * if no process has it. Undefined if the kernel does not answer such queries.
 */
Napi::Value socketOwner(const Napi::CallbackInfo& info);

}  // namespace rdma
