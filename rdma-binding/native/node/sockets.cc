#include <fcntl.h>
#include <sys/socket.h>

#include "../rdma/descriptor.h"
#include "functions.h"

namespace rdma {

Napi::Value socketPair(Call& call) {
  const Napi::Env env = call.env();
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) != 0) {
    return raise(env, systemFailure("open a pair of sockets"));
  }
  Napi::Array pair = Napi::Array::New(env, 2);
  for (uint32_t i = 0; i < 2; ++i) pair.Set(i, Napi::Number::New(env, ends[i]));
  return pair;
}

Napi::Value duplicateSocket(Call& call, int descriptor) {
  const int copy = ::fcntl(descriptor, F_DUPFD_CLOEXEC, 0);
  if (copy < 0) return raise(call.env(), systemFailure("duplicate a socket"));
  return Napi::Number::New(call.env(), copy);
}

}  // namespace rdma
