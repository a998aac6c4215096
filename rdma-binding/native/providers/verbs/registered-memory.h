// Memory that a NIC may access. It is pinned, and counts against the limit on locked memory. It
// consists of whole pages (`Pages`), so that a NIC has no access to other data.
#pragma once

#include "library.h"

#ifdef VERBATIM_HAS_VERBS
#include "../../rdma/pages.h"

namespace rdma::verbs {

/** The registration of memory with a NIC. */
class Registration {
 public:
  Registration() = default;
  /**
   * Memory that local requests name and the peer cannot access. The NIC knows it by its real
   * address: mlx5 delivers a small message or read result inside the completion, and `ibv_poll_cq`
   * then copies it to the address that was posted (mlx5dv_create_qp(3), "scatter to CQE").
   */
  static Registration forLocalUse(const Library& verbs, ibv_pd* domain,
                                  std::span<std::byte> memory) {
    return {verbs, domain, memory, reinterpret_cast<uint64_t>(memory.data()), 0};
  }
  /**
   * Memory that the peer may access, and no local request names. The peer's offsets count from its
   * start, so that no local address is disclosed. It must begin at a page boundary, since drivers
   * require the same offset in the page for both addresses.
   */
  static Registration forPeer(const Library& verbs, ibv_pd* domain, std::span<std::byte> memory,
                              int rights) {
    return {verbs, domain, memory, 0, rights};
  }

  explicit operator bool() const { return region_ != nullptr; }
  /** A part of memory that was registered for local use, as a request names it. */
  ibv_sge piece(size_t offset, size_t bytes) const {
    return {reinterpret_cast<uint64_t>(region_->addr) + offset, static_cast<uint32_t>(bytes),
            region_->lkey};
  }
  uint32_t remoteKey() const { return region_->rkey; }
  /** Once it returns 0, the NIC does not access the memory any more. */
  [[nodiscard]] int deregister() {
    if (region_ == nullptr) return 0;
    return region_.get_deleter().verbs->ibv_dereg_mr(region_.release());
  }

 private:
  /** After a failure the pages stay pinned, so the NIC reaches no memory that is used again. */
  struct Deregister {
    const Library* verbs;
    void operator()(ibv_mr* region) const {
      checkRelease("registered memory", verbs->ibv_dereg_mr(region));
    }
  };

  /** Always with local write access, which remote write access requires (ibv_reg_mr(3)). */
  Registration(const Library& verbs, ibv_pd* domain, std::span<std::byte> memory, uint64_t start,
               int remoteRights)
      : region_(verbs.ibv_reg_mr_iova(domain, memory.data(), memory.size(), start,
                                      IBV_ACCESS_LOCAL_WRITE | remoteRights),
                Deregister{&verbs}) {}

  std::unique_ptr<ibv_mr, Deregister> region_;
};

}  // namespace rdma::verbs
#endif
