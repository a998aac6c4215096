#include "providers.h"

namespace rdma {

Result<std::unique_ptr<Provider>> openProvider(const std::string& name,
                                               NicSettings settings) {
  if (name == "shm") return shm::open();
  if (name == "tcp") return tcp::open();
  if (name == "verbs") return verbs::open(settings);
  return Failure{Code::badArgument, "unknown provider " + name};
}

}  // namespace rdma
