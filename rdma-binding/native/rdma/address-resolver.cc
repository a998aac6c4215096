#include "address-resolver.h"

#include <dlfcn.h>
#include <netdb.h>
#include <pthread.h>

#include <algorithm>
#include <atomic>

namespace rdma {

namespace {

struct HostPort {
  std::string host;
  std::string port;
};

Result<HostPort> split(const std::string& text) {
  const size_t colon = std::min(text.rfind(':'), text.size());
  std::string host = text.substr(0, colon);
  const bool isBracketed = host.size() > 2 && host.front() == '[' && host.back() == ']';
  if (isBracketed) host = host.substr(1, host.size() - 2);
  if (host.empty() || colon + 1 >= text.size() ||
      isBracketed != (host.find(':') != std::string::npos)) {
    return Failure{Code::badArgument,
                   "invalid address " + text + ": expected host:port or [v6]:port"};
  }
  return HostPort{host, text.substr(colon + 1)};
}

Result<Address> resolve(const HostPort& hostPort, int flags) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_NUMERICSERV | flags;
  addrinfo* results = nullptr;
  const int error = ::getaddrinfo(hostPort.host.c_str(), hostPort.port.c_str(), &hints, &results);
  if (error != 0) return Failure{Code::badArgument, hostPort.host + ": " + ::gai_strerror(error)};
  Address address;
  address.bytes = results->ai_addrlen;
  std::memcpy(&address.storage, results->ai_addr, results->ai_addrlen);
  ::freeaddrinfo(results);
  return address;
}

/**
 * Resolves an IP address, or a host name: to an address of a family that this machine has a
 * configured address of, if there is one. AI_ADDRCONFIG does not count loopback addresses, and
 * rejects IP addresses of the other family.
 */
Result<Address> resolveAny(const HostPort& hostPort) {
  for (const int flags : {AI_NUMERICHOST, AI_ADDRCONFIG}) {
    Result<Address> address = resolve(hostPort, flags);
    if (address) return address;
  }
  return resolve(hostPort, 0);
}

/**
 * Keeps this addon loaded. Node unloads it when a worker thread ends, while a lookup thread may
 * still run its code.
 */
void preventUnload() {
  Dl_info self;
  if (::dladdr(reinterpret_cast<void*>(&preventUnload), &self) == 0) return;
  ::dlopen(self.dli_fname, RTLD_LAZY | RTLD_NOLOAD | RTLD_NODELETE);
}

}  // namespace

Result<Address> resolve(const std::string& text) {
  Result<HostPort> hostPort = split(text);
  return hostPort ? resolveAny(*hostPort) : hostPort.failure();
}

/** One lookup, shared with its thread, which may outlive the resolver. */
struct AddressResolver::Lookup {
  HostPort hostPort;
  Address answer;
  std::atomic<bool> isDone = false;

  static void* run(void* argument) {
    const std::unique_ptr<std::shared_ptr<Lookup>> self(
        static_cast<std::shared_ptr<Lookup>*>(argument));
    Result<Address> answer = resolveAny((*self)->hostPort);
    if (answer) (*self)->answer = *answer;
    (*self)->isDone = true;
    return nullptr;
  }

  static std::shared_ptr<Lookup> begin(const HostPort& hostPort) {
    preventUnload();
    auto lookup = std::make_shared<Lookup>();
    lookup->hostPort = hostPort;
    auto argument = std::make_unique<std::shared_ptr<Lookup>>(lookup);
    pthread_t thread;
    if (::pthread_create(&thread, nullptr, run, argument.get()) != 0) return nullptr;
    ::pthread_detach(thread);
    argument.release();
    return lookup;
  }
};

Result<Address> AddressResolver::tryResolve(const std::string& text) {
  Result<HostPort> hostPort = split(text);
  if (!hostPort) return hostPort.failure();
  Result<Address> numeric = resolve(*hostPort, AI_NUMERICHOST);
  if (numeric) return numeric;
  Entry& entry = entries_[text];
  if (entry.lookup != nullptr && entry.lookup->isDone) {
    if (entry.lookup->answer.bytes > 0) entry.address = entry.lookup->answer;
    entry.lookup = nullptr;
  }
  if (entry.lookup == nullptr) entry.lookup = Lookup::begin(*hostPort);
  if (entry.address.bytes > 0) return entry.address;
  return Failure{Code::peerGone, "the lookup of " + text + " is in progress"};
}

}  // namespace rdma
