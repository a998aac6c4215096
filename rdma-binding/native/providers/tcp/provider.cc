#include <netinet/in.h>
#include <netinet/tcp.h>

#include "../../rdma/address-resolver.h"
#include "../providers.h"
#include "endpoint.h"

namespace rdma::tcp {

namespace {

constexpr int backlog = 64;

Result<Descriptor> openSocket(const Address& address) noexcept {
  const int kind = SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC;
  const int value = ::socket(address.storage.ss_family, kind, 0);
  if (value < 0) return systemFailure("open a socket");
  return Descriptor(value);
}

void set(const Descriptor& socket, int level, int option, int value) noexcept {
  ::setsockopt(socket.get(), level, option, &value, sizeof value);
}

std::unique_ptr<TcpEndpoint> endpointOver(Descriptor socket, bool connected) noexcept {
  set(socket, IPPROTO_TCP, TCP_NODELAY, 1);  // frames are already combined into records
  return std::make_unique<TcpEndpoint>(std::move(socket), connected);
}

class TcpListener final : public Listener {
 public:
  explicit TcpListener(Descriptor socket) noexcept : socket_(std::move(socket)) {}

  int descriptor() const noexcept override { return socket_.get(); }

  Result<std::unique_ptr<Endpoint>> accept() noexcept override {
    const int value = ::accept4(socket_.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (value >= 0) return std::unique_ptr<Endpoint>(endpointOver(Descriptor(value), true));
    const bool isShort = errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM;
    if (isShort) return systemFailure("accept a connection");
    return std::unique_ptr<Endpoint>();  // the peer or its network has failed meanwhile
  }

 private:
  Descriptor socket_;
};

class TcpProvider final : public Provider {
 public:
  Result<std::unique_ptr<Endpoint>> connect(const std::string& text) noexcept override {
    Result<Address> address = resolver_.tryResolve(text);
    if (!address) return address.failure();
    Result<Descriptor> socket = openSocket(*address);
    if (!socket) return socket.failure();
    const bool connected = ::connect(socket->get(), address->get(), address->bytes) == 0;
    if (!connected && errno != EINPROGRESS) {
      return Failure{Code::peerGone, "no process listens at " + text + ": " + std::strerror(errno)};
    }
    return std::unique_ptr<Endpoint>(endpointOver(std::move(*socket), connected));
  }

  Result<std::unique_ptr<Endpoint>> adopt(
      Descriptor socket, std::span<const std::byte> received) noexcept override {
    std::unique_ptr<TcpEndpoint> endpoint = endpointOver(std::move(socket), true);
    if (!endpoint->addReceived(received)) {
      return Failure{Code::tooLong, "more bytes were read than an unauthenticated peer may send"};
    }
    return std::unique_ptr<Endpoint>(std::move(endpoint));
  }

  Result<std::unique_ptr<Listener>> listen(const std::string& text) noexcept override {
    Result<Address> address = resolve(text);
    if (!address) return address.failure();
    Result<Descriptor> socket = openSocket(*address);
    if (!socket) return socket.failure();
    set(*socket, SOL_SOCKET, SO_REUSEADDR, 1);  // despite connections in TIME_WAIT
    if (::bind(socket->get(), address->get(), address->bytes) != 0) {
      if (errno == EADDRINUSE) {
        return Failure{Code::inUse, "address in use by another process: " + text};
      }
      return systemFailure(("listen at " + text).c_str());
    }
    if (::listen(socket->get(), backlog) != 0) return systemFailure("listen");
    return std::unique_ptr<Listener>(new TcpListener(std::move(*socket)));
  }

 private:
  AddressResolver resolver_;
};

}  // namespace

Result<std::unique_ptr<Provider>> open() noexcept {
  if (Cipher::available()) return std::unique_ptr<Provider>(new TcpProvider());
  return Failure{Code::system, "this runtime does not export OpenSSL's AES-GCM"};
}

}  // namespace rdma::tcp
