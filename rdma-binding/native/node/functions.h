// The functions of the addon beside `Device`, for nic.ts, socket-owner.ts and sockets.ts.
#pragma once

#include "conversions.h"

namespace rdma {

/** Throws an Error with the reason if the NIC cannot be used. */
Napi::Value probeNic(Call& call, const std::string& name);
/**
 * The user ID of the process with this TCP socket, or -1 if no process has it. Undefined if the
 * kernel does not answer such queries.
 */
Napi::Value socketOwner(Call& call, const std::string& address, uint32_t port,
                        const std::string& peerAddress, uint32_t peerPort);
/** The descriptors of two stream sockets that are connected with each other. */
Napi::Value socketPair(Call& call);
/** Another descriptor of the same socket. */
Napi::Value duplicateSocket(Call& call, int descriptor);

}  // namespace rdma
