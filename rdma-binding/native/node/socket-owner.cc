#include <arpa/inet.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <sys/socket.h>

#include "../rdma/descriptor.h"
#include "functions.h"

namespace rdma {

Napi::Value socketOwner(Call& call, const std::string& address, uint32_t port,
                        const std::string& peerAddress, uint32_t peerPort) {
  const Napi::Env env = call.env();
  const int family = address.find(':') == std::string::npos ? AF_INET : AF_INET6;
  struct {
    nlmsghdr header;
    inet_diag_req_v2 body;
  } request{};
  request.header.nlmsg_len = sizeof request;
  request.header.nlmsg_type = SOCK_DIAG_BY_FAMILY;
  request.header.nlmsg_flags = NLM_F_REQUEST;
  request.body.sdiag_family = static_cast<uint8_t>(family);
  request.body.sdiag_protocol = IPPROTO_TCP;
  request.body.idiag_states = ~0u;
  inet_diag_sockid& id = request.body.id;
  id.idiag_sport = htons(static_cast<uint16_t>(port));
  id.idiag_dport = htons(static_cast<uint16_t>(peerPort));
  id.idiag_cookie[0] = id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;
  if (inet_pton(family, address.c_str(), id.idiag_src) != 1 ||
      inet_pton(family, peerAddress.c_str(), id.idiag_dst) != 1) {
    return Napi::Number::New(env, -1);
  }

  // The kernel has queued its response when `send` returns. Attributes after the body are cut off.
  const Descriptor netlink(socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG));
  struct {
    nlmsghdr header;
    inet_diag_msg body;
  } response{};
  if (!netlink || send(netlink.get(), &request, sizeof request, 0) < 0 ||
      recv(netlink.get(), &response, sizeof response, MSG_DONTWAIT) != sizeof response ||
      response.header.nlmsg_type != SOCK_DIAG_BY_FAMILY) {
    return env.Undefined();
  }
  // A socket that its process has closed has no inode, and is reported with the user ID 0. Without
  // an exact match, the kernel reports a socket that listens at the port.
  const bool isOwned =
      response.body.idiag_inode != 0 && response.body.id.idiag_dport == id.idiag_dport;
  return Napi::Number::New(env, isOwned ? static_cast<double>(response.body.idiag_uid) : -1);
}

}  // namespace rdma
