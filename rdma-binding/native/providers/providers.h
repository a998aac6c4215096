// Each function opens a provider, or returns the reason why it is not available on this machine.
#pragma once

#include "../rdma/provider.h"

namespace rdma::shm {
/** Connects peers on one host. An address is the path of a Unix socket, of at most 107 bytes. */
Result<std::unique_ptr<Provider>> open() noexcept;
}  // namespace rdma::shm

namespace rdma::tcp {
/** Connects peers over TCP. An address is `host:port` or `[v6]:port`. */
Result<std::unique_ptr<Provider>> open() noexcept;
}  // namespace rdma::tcp

namespace rdma::verbs {
/** Connects peers through RDMA NICs. An address is `host:port` of an interface of a NIC. */
Result<std::unique_ptr<Provider>> open(NicSettings settings) noexcept;
}  // namespace rdma::verbs
