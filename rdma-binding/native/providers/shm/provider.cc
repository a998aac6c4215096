#include <fcntl.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <filesystem>

#include "../providers.h"
#include "endpoint.h"

namespace rdma::shm {

namespace {

/**
 * The name of a further channel's socket is longer than that in the settings. So a path that is
 * too long leads through `folder`, which must stay open while the address is used.
 */
Result<sockaddr_un> addressOf(const std::string& path, Descriptor& folder) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  const size_t nameAt = path.rfind('/') + 1;
  if (path.size() >= sizeof address.sun_path)
    folder = Descriptor(::open(path.substr(0, nameAt).c_str(), O_PATH | O_CLOEXEC));
  const std::string used =
      folder ? "/proc/self/fd/" + std::to_string(folder.get()) + "/" + path.substr(nameAt) : path;
  if (path.empty() || used.size() >= sizeof address.sun_path ||
      path.find('\0') != std::string::npos) {
    return Failure{Code::badArgument, "invalid socket path (1 to 107 bytes): " + path};
  }
  std::memcpy(address.sun_path, used.data(), used.size());
  return address;
}

const sockaddr* asSockaddr(const sockaddr_un& address) {
  return reinterpret_cast<const sockaddr*>(&address);
}

/**
 * True if this is the socket file of a process that was killed. Only a live process accepts
 * connections.
 */
bool isStale(const sockaddr_un& address) {
  struct stat status;
  if (::lstat(address.sun_path, &status) != 0 || !S_ISSOCK(status.st_mode)) return false;
  Result<Descriptor> probe = openSocket(AF_UNIX, SOCK_SEQPACKET);
  return probe && ::connect(probe->get(), asSockaddr(address), sizeof address) != 0 &&
         errno == ECONNREFUSED;
}

/** The inode number of the file; 0 if there is none. */
ino_t inodeOf(const std::string& path) {
  struct stat status;
  return ::lstat(path.c_str(), &status) == 0 ? status.st_ino : 0;
}

class ShmListener final : public Listener {
 public:
  ShmListener(Descriptor socket, std::string path, ino_t inode)
      : socket_(std::move(socket)), path_(std::move(path)), inode_(inode) {}
  ~ShmListener() override {
    if (isReachable()) ::unlink(path_.c_str());
  }

  /** False if the socket file was removed or replaced, for example when /tmp was cleaned. */
  bool isReachable() const override { return inode_ != 0 && inodeOf(path_) == inode_; }

  int descriptor() const override { return socket_.get(); }

  Result<std::unique_ptr<Endpoint>> accept() override {
    const int value = ::accept4(socket_.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (value >= 0) return std::make_unique<ShmEndpoint>(Descriptor(value));
    const bool none = errno == EAGAIN || errno == EINTR || errno == ECONNABORTED;
    if (none) return nullptr;
    return systemFailure("accept a connection");
  }

 private:
  Descriptor socket_;
  std::string path_;
  ino_t inode_;  // not reused while the socket is open
};

class ShmProvider final : public Provider {
 public:
  Result<std::unique_ptr<Endpoint>> connect(const std::string& path) override {
    Descriptor folder;
    Result<sockaddr_un> address = addressOf(path, folder);
    if (!address) return address.failure();
    Result<Descriptor> socket = openSocket(AF_UNIX, SOCK_SEQPACKET);
    if (!socket) return socket.failure();
    if (::connect(socket->get(), asSockaddr(*address), sizeof *address) != 0) {
      return connectFailure(path);
    }
    return std::make_unique<ShmEndpoint>(std::move(*socket));
  }

  Result<std::unique_ptr<Listener>> listen(const std::string& path) override {
    // Usually the folder exists, since several users share it. Cleaning /tmp may have removed it.
    ::mkdir(std::filesystem::path(path).parent_path().c_str(), 0700);
    Descriptor folder;
    Result<sockaddr_un> address = addressOf(path, folder);
    if (!address) return address.failure();
    Result<Descriptor> socket = openSocket(AF_UNIX, SOCK_SEQPACKET);
    if (!socket) return socket.failure();
    int bound = ::bind(socket->get(), asSockaddr(*address), sizeof *address);
    if (bound != 0 && errno == EADDRINUSE) {
      if (!isStale(*address)) {
        return Failure{Code::inUse, "address in use by a process or a file: " + path};
      }
      ::unlink(path.c_str());
      bound = ::bind(socket->get(), asSockaddr(*address), sizeof *address);
    }
    if (bound != 0) return systemFailure("listen at " + path);
    // A process needs write permission to connect. Orderers of several users share a group.
    if (::chmod(path.c_str(), 0660) != 0)
      return systemFailure("set the permissions of the socket");
    if (::listen(socket->get(), backlog) != 0) return systemFailure("listen");
    return std::make_unique<ShmListener>(std::move(*socket), path, inodeOf(path));
  }
};

}  // namespace

Result<std::unique_ptr<Provider>> open() {
  return std::make_unique<ShmProvider>();
}

}  // namespace rdma::shm
