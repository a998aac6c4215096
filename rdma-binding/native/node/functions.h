// The functions of the addon beside `Device`, for nic.ts, socket-owner.ts and sockets.ts.
#pragma once

#include <napi.h>

namespace rdma {

/** `(name)`. Throws an Error with the reason if the NIC cannot be used. */
Napi::Value probeNic(const Napi::CallbackInfo& info);
/**
 * `(address, port, peerAddress, peerPort)`: the user ID of the process with this TCP socket, or -1
 * if no process has it. Undefined if the kernel does not answer such queries.
 */
Napi::Value socketOwner(const Napi::CallbackInfo& info);
/** `()`: the descriptors of two stream sockets that are connected with each other. */
Napi::Value socketPair(const Napi::CallbackInfo& info);
/** `(descriptor)`: another descriptor of the same socket. */
Napi::Value duplicateSocket(const Napi::CallbackInfo& info);

}  // namespace rdma
