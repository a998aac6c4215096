#include "../rdma/provider.h"
#include "shm/provider.h"
#include "tcp/cipher.h"
#include "tcp/provider.h"
#include "verbs/provider.h"

namespace rdma {

Result<std::unique_ptr<Provider>> openProvider(const std::string& name,
                                               NicSettings settings) noexcept {
  if (name == "shm") return std::unique_ptr<Provider>(new shm::ShmProvider());
  if (name == "tcp" && !tcp::Cipher::available()) {
    return Failure{Code::system, "this runtime does not export OpenSSL's AES-GCM"};
  }
  if (name == "tcp") return std::unique_ptr<Provider>(new tcp::TcpProvider());
  if (name == "verbs") return verbs::open(settings);
  return Failure{Code::badArgument, "unknown provider " + name};
}

}  // namespace rdma
