// Resolves addresses of the form `host:port` or `[v6]:port`.
#pragma once

#include <sys/socket.h>

#include <map>
#include <memory>
#include <string>

#include "result.h"

namespace rdma {

struct Address {
  sockaddr_storage storage{};
  socklen_t bytes = 0;

  const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&storage); }
  sockaddr* get() { return reinterpret_cast<sockaddr*>(&storage); }
};

/**
 * Resolves an address, which can block for seconds. If there are several results, the first one is
 * used.
 */
Result<Address> resolve(const std::string& text);

/**
 * Resolves addresses without blocking. Each call for a name starts a lookup in a thread, and
 * returns the result of the last one. Repeated calls thus find a peer that has moved to another
 * address.
 */
class AddressResolver {
 public:
  Result<Address> tryResolve(const std::string& text);

 private:
  struct Lookup;
  struct Entry {
    Address address;
    std::shared_ptr<Lookup> lookup;
  };
  std::map<std::string, Entry> entries_;  // at most one for each peer
};

}  // namespace rdma
