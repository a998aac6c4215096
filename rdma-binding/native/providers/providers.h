// What the providers share. Each `open` returns its provider, or the reason why that is not available
// on this machine.
#pragma once

#include <sys/socket.h>

#include "../rdma/provider.h"

namespace rdma {

constexpr int backlog = 64;

inline Result<Descriptor> openSocket(int family, int type) {
  Descriptor socket(::socket(family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!socket) return systemFailure("open a socket");
  return socket;
}

/** This and the next describe the call that just failed, by errno. */
inline Failure connectFailure(const std::string& address) {
  return {Code::peerGone, "no process listens at " + address + ": " + std::strerror(errno)};
}

inline Failure bindFailure(const std::string& address) {
  if (errno == EADDRINUSE) return {Code::inUse, "address in use by another process: " + address};
  return systemFailure("listen at " + address);
}

}  // namespace rdma

namespace rdma::shm {
/** Connects peers on one host. An address is the path of a Unix socket, of at most 107 bytes. */
Result<std::unique_ptr<Provider>> open();
}  // namespace rdma::shm

namespace rdma::tcp {
/** Connects peers over TCP. An address is `host:port` or `[v6]:port`. */
Result<std::unique_ptr<Provider>> open();
}  // namespace rdma::tcp

namespace rdma::verbs {
/** Connects peers through RDMA NICs. An address is `host:port` of an interface of a NIC. */
Result<std::unique_ptr<Provider>> open(NicSettings settings);
}  // namespace rdma::verbs
