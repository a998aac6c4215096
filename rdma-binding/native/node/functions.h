// The functions of the addon beside `Device`, for nic.ts, socket-owner.ts and sockets.ts.
#pragma once

#include <arpa/inet.h>
#include <fcntl.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <sys/socket.h>

#include "../providers/verbs/nic.h"
#include "conversions.h"

namespace rdma {

/** Throws an Error with the reason if the NIC cannot be used. */
inline Napi::Value probeNic(Call& call, const std::string& name) {
  const Napi::Env env = call.env();
  const Result<verbs::NicReport> report = verbs::probe(name);
  if (!report) return raise(env, report.failure());
  Napi::Array registrationCosts = Napi::Array::New(env);
  for (const auto& [bytes, microseconds] : report->registrationCosts) {
    Napi::Object cost = Napi::Object::New(env);
    cost.Set("bytes", bytes);
    cost.Set("microseconds", microseconds);
    registrationCosts.Set(registrationCosts.Length(), cost);
  }
  Napi::Object object = Napi::Object::New(env);
  object.Set("queuePairsMax", report->queuePairsMax);
  object.Set("memoryRegionsMax", report->memoryRegionsMax);
  object.Set("hasMemoryWindows", report->hasMemoryWindows);
  object.Set("registrationCosts", registrationCosts);
  return object;
}

/**
 * The user ID of the process with this TCP socket, or -1 if no process has it. Undefined if the
 * kernel does not answer such queries.
 */
inline Napi::Value socketOwner(Call& call, const std::string& address, uint32_t port,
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

/** The descriptors of two stream sockets that are connected with each other. */
inline Napi::Value socketPair(Call& call) {
  const Napi::Env env = call.env();
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) != 0) {
    return raise(env, systemFailure("open a pair of sockets"));
  }
  Napi::Array pair = Napi::Array::New(env, 2);
  for (uint32_t i = 0; i < 2; ++i) pair.Set(i, Napi::Number::New(env, ends[i]));
  return pair;
}

/** Another descriptor of the same socket. */
inline Napi::Value duplicateSocket(Call& call, int descriptor) {
  const int copy = ::fcntl(descriptor, F_DUPFD_CLOEXEC, 0);
  if (copy < 0) return raise(call.env(), systemFailure("duplicate a socket"));
  return Napi::Number::New(call.env(), copy);
}

}  // namespace rdma
