#pragma once

#include "../../rdma/provider.h"

namespace rdma::verbs {

/**
 * Connects peers through RDMA NICs, or returns the reason why that is not possible on this machine.
 * An address is `host:port` of a network interface that belongs to a NIC.
 */
Result<std::unique_ptr<Provider>> open(NicSettings settings) noexcept;

}  // namespace rdma::verbs
