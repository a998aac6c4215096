// libibverbs and librdmacm, loaded when the provider is opened. Without them, the other providers
// still work.
#pragma once

#include "../../rdma/result.h"

#if __has_include(<infiniband/verbs.h>) && __has_include(<rdma/rdma_cma.h>)
#define VERBATIM_HAS_VERBS 1
#include <infiniband/verbs.h>
#include <rdma/rdma_cma.h>

#include <cstdio>

// Undefines the macros that hide functions of the same name.
#undef ibv_get_device_list
#undef ibv_reg_mr_iova

// clang-format off
#define VERBATIM_IBVERBS(each)                                                            \
  each(ibv_get_device_list) each(ibv_free_device_list) each(ibv_get_device_name)          \
  each(ibv_open_device) each(ibv_close_device) each(ibv_query_device)                     \
  each(ibv_alloc_pd) each(ibv_dealloc_pd) each(ibv_reg_mr_iova) each(ibv_dereg_mr)        \
  each(ibv_create_comp_channel) each(ibv_destroy_comp_channel) each(ibv_create_cq)        \
  each(ibv_destroy_cq) each(ibv_get_cq_event) each(ibv_ack_cq_events) each(ibv_fork_init) \
  each(ibv_wc_status_str)
#define VERBATIM_RDMACM(each)                                                             \
  each(rdma_create_event_channel) each(rdma_destroy_event_channel) each(rdma_create_id)   \
  each(rdma_destroy_id) each(rdma_migrate_id) each(rdma_bind_addr) each(rdma_listen)      \
  each(rdma_resolve_addr) each(rdma_resolve_route) each(rdma_connect) each(rdma_accept)   \
  each(rdma_create_qp) each(rdma_destroy_qp) each(rdma_get_cm_event)                      \
  each(rdma_ack_cm_event) each(rdma_set_option) each(rdma_event_str)
// clang-format on

namespace rdma::verbs {

struct Library {
#define VERBATIM_DECLARE(name) decltype(&::name) name = nullptr;
  VERBATIM_IBVERBS(VERBATIM_DECLARE)
  VERBATIM_RDMACM(VERBATIM_DECLARE)
#undef VERBATIM_DECLARE

  static Result<Library> load();
};

/**
 * Takes the result of a verb that releases something. Its caller is a destructor, which can neither
 * repeat the verb nor return a failure. The kernel releases everything when the process ends.
 */
inline void checkRelease(const char* what, int result) {
  if (result == 0) return;
  std::fprintf(stderr, "RDMA: cannot release %s: %s\n", what,
               std::strerror(result > 0 ? result : errno));
}

}  // namespace rdma::verbs
#else
namespace rdma::verbs {

inline Failure notBuilt() {
  return {
      Code::system,
      "built without verbs: install libibverbs-dev and librdmacm-dev, and build again"};
}

}  // namespace rdma::verbs
#endif
