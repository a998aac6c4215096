#include <netinet/in.h>
#include <netinet/tcp.h>

#include "../../rdma/address-resolver.h"
#include "../providers.h"
#include "endpoint.h"

namespace rdma::tcp {

namespace {

void set(const Descriptor& socket, int level, int option, int value) {
  ::setsockopt(socket.get(), level, option, &value, sizeof value);
}

std::unique_ptr<TcpEndpoint> endpointOver(Descriptor socket, bool connected) {
  set(socket, IPPROTO_TCP, TCP_NODELAY, 1);  // frames are already combined into records
  return std::make_unique<TcpEndpoint>(std::move(socket), connected);
}

class TcpListener final : public Listener {
 public:
  explicit TcpListener(Descriptor socket) : socket_(std::move(socket)) {}

  int descriptor() const override { return socket_.get(); }

  Result<std::unique_ptr<Endpoint>> accept() override {
    const int value = ::accept4(socket_.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (value >= 0) return endpointOver(Descriptor(value), true);
    const bool isShort = errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM;
    if (isShort) return systemFailure("accept a connection");
    return nullptr;  // the peer or its network has failed meanwhile
  }

 private:
  Descriptor socket_;
};

class TcpProvider final : public Provider {
 public:
  Result<std::unique_ptr<Endpoint>> connect(const std::string& text) override {
    Result<Address> address = resolver_.tryResolve(text);
    if (!address) return address.failure();
    Result<Descriptor> socket = openSocket(address->storage.ss_family, SOCK_STREAM);
    if (!socket) return socket.failure();
    const bool connected = ::connect(socket->get(), address->get(), address->bytes) == 0;
    if (!connected && errno != EINPROGRESS) return connectFailure(text);
    return endpointOver(std::move(*socket), connected);
  }

  Result<std::unique_ptr<Endpoint>> adopt(
      Descriptor socket, std::span<const std::byte> received) override {
    std::unique_ptr<TcpEndpoint> endpoint = endpointOver(std::move(socket), true);
    if (!endpoint->addReceived(received)) {
      return Failure{Code::tooLong, "more bytes were read than an unauthenticated peer may send"};
    }
    return endpoint;
  }

  Result<std::unique_ptr<Listener>> listen(const std::string& text) override {
    Result<Address> address = resolve(text);
    if (!address) return address.failure();
    Result<Descriptor> socket = openSocket(address->storage.ss_family, SOCK_STREAM);
    if (!socket) return socket.failure();
    set(*socket, SOL_SOCKET, SO_REUSEADDR, 1);  // despite connections in TIME_WAIT
    if (::bind(socket->get(), address->get(), address->bytes) != 0) return bindFailure(text);
    if (::listen(socket->get(), backlog) != 0) return systemFailure("listen");
    return std::make_unique<TcpListener>(std::move(*socket));
  }

 private:
  AddressResolver resolver_;
};

}  // namespace

Result<std::unique_ptr<Provider>> open() {
  if (Cipher::available()) return std::make_unique<TcpProvider>();
  return Failure{Code::system, "this runtime does not export OpenSSL's AES-GCM"};
}

}  // namespace rdma::tcp
