// Verbs between two processes of one machine, connected without the connection manager. No code of
// the provider is between a test and the NIC.
#pragma once

#include <infiniband/verbs.h>
#include <sched.h>

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>

namespace raw_verbs {

[[noreturn]] inline void fail(const char* what) {
  std::printf("cannot %s\n", what);
  std::exit(2);
}

template <typename T>
T* must(T* made, const char* what) {
  if (made == nullptr) fail(what);
  return made;
}

struct Nic {
  ibv_context* context = nullptr;
  int gidIndex = 0;
  ibv_gid gid{};
  uint16_t lid = 0;  // on InfiniBand
  bool isSoft = false;
};

/** Opens the first device, and finds the address of its first port: on RoCE, one for IPv4. */
inline Nic openNic() {
  int count = 0;
  ibv_device** devices = ibv_get_device_list(&count);
  if (devices == nullptr || count == 0) fail("find an RDMA device");
  Nic nic;
  nic.context = must(ibv_open_device(devices[0]), "open the device");
  nic.isSoft = std::strncmp(ibv_get_device_name(devices[0]), "rxe", 3) == 0;
  ibv_port_attr port{};
  if (ibv_query_port(nic.context, 1, &port) != 0) fail("query the port");
  nic.lid = port.lid;
  const bool isInfiniBand = port.link_layer == IBV_LINK_LAYER_INFINIBAND;
  const uint8_t mapped[12] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};
  for (; ibv_query_gid(nic.context, 1, nic.gidIndex, &nic.gid) == 0; ++nic.gidIndex) {
    if (isInfiniBand || std::memcmp(nic.gid.raw, mapped, sizeof mapped) == 0) return nic;
  }
  fail("find an IPv4 address of the device");
}

/** One end of a connection. */
struct QueuePair {
  ibv_cq* completionQueue;
  ibv_qp* qp;
};

inline QueuePair makeQueuePair(const Nic& nic, ibv_pd* domain) {
  QueuePair queuePair;
  queuePair.completionQueue =
      must(ibv_create_cq(nic.context, 64, nullptr, nullptr, 0), "create a completion queue");
  ibv_qp_init_attr attributes{};
  attributes.send_cq = attributes.recv_cq = queuePair.completionQueue;
  attributes.cap = {16, 16, 1, 1, 0};
  attributes.qp_type = IBV_QPT_RC;
  attributes.sq_sig_all = 1;
  queuePair.qp = must(ibv_create_qp(domain, &attributes), "create a queue pair");
  return queuePair;
}

/** Posts receives without memory. If they are flushed, the peer has broken an access rule. */
inline void postReceives(const QueuePair& queuePair, int count) {
  for (; count > 0; --count) {
    ibv_recv_wr slot{};
    slot.wr_id = 1000;
    ibv_recv_wr* rejected;
    if (ibv_post_recv(queuePair.qp, &slot, &rejected) != 0) fail("post a receive");
  }
}

/**
 * Connects a new or reset queue pair to the remote one with this number. `hasShortTimeouts`:
 * detects a lost peer after 0.3 s.
 */
inline void connectQueuePair(const Nic& nic, const QueuePair& queuePair, uint32_t remoteNumber,
                             int rights, bool hasShortTimeouts) {
  ibv_qp_attr attributes{};
  attributes.qp_state = IBV_QPS_INIT;
  attributes.port_num = 1;
  attributes.qp_access_flags = static_cast<unsigned>(rights);
  if (ibv_modify_qp(queuePair.qp, &attributes,
                    IBV_QP_STATE | IBV_QP_PKEY_INDEX | IBV_QP_PORT | IBV_QP_ACCESS_FLAGS) != 0) {
    fail("initialise a queue pair");
  }
  postReceives(queuePair, 4);
  attributes.qp_state = IBV_QPS_RTR;
  attributes.path_mtu = IBV_MTU_1024;
  attributes.dest_qp_num = remoteNumber;
  attributes.max_dest_rd_atomic = 1;
  attributes.min_rnr_timer = 12;
  attributes.ah_attr.dlid = nic.lid;
  attributes.ah_attr.is_global = 1;
  attributes.ah_attr.grh.dgid = nic.gid;
  attributes.ah_attr.grh.sgid_index = static_cast<uint8_t>(nic.gidIndex);
  attributes.ah_attr.grh.hop_limit = 1;
  attributes.ah_attr.port_num = 1;
  if (ibv_modify_qp(queuePair.qp, &attributes,
                    IBV_QP_STATE | IBV_QP_AV | IBV_QP_PATH_MTU | IBV_QP_DEST_QPN | IBV_QP_RQ_PSN |
                        IBV_QP_MAX_DEST_RD_ATOMIC | IBV_QP_MIN_RNR_TIMER) != 0) {
    fail("enable receiving");
  }
  attributes.qp_state = IBV_QPS_RTS;
  attributes.timeout = hasShortTimeouts ? 14 : 17;
  attributes.retry_cnt = hasShortTimeouts ? 3 : 7;
  attributes.rnr_retry = 6;
  attributes.max_rd_atomic = 1;
  if (ibv_modify_qp(queuePair.qp, &attributes,
                    IBV_QP_STATE | IBV_QP_TIMEOUT | IBV_QP_RETRY_CNT | IBV_QP_RNR_RETRY |
                        IBV_QP_SQ_PSN | IBV_QP_MAX_QP_RD_ATOMIC) != 0) {
    fail("enable sending");
  }
}

inline int setState(const QueuePair& queuePair, ibv_qp_state state) {
  ibv_qp_attr attributes{};
  attributes.qp_state = state;
  return ibv_modify_qp(queuePair.qp, &attributes, IBV_QP_STATE);
}

inline ibv_qp_state stateOf(const QueuePair& queuePair) {
  ibv_qp_attr is{};
  ibv_qp_init_attr made{};
  return ibv_query_qp(queuePair.qp, &is, IBV_QP_STATE, &made) == 0 ? is.qp_state : IBV_QPS_UNKNOWN;
}

/** Waits for the next completion. */
inline ibv_wc nextCompletion(const QueuePair& queuePair) {
  ibv_wc completion{};
  int count;
  while ((count = ibv_poll_cq(queuePair.completionQueue, 1, &completion)) == 0) ::sched_yield();
  if (count < 0) fail("poll");
  return completion;
}

/** Posts one request and waits for its completion. */
inline ibv_wc_status postAndWait(const QueuePair& queuePair, ibv_send_wr request) {
  ibv_send_wr* rejected;
  request.wr_id = 1;
  if (ibv_post_send(queuePair.qp, &request, &rejected) != 0) return IBV_WC_GENERAL_ERR;
  for (;;) {
    const ibv_wc completion = nextCompletion(queuePair);
    if (completion.wr_id == 1) return completion.status;
  }
}

}  // namespace raw_verbs
