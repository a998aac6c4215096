// An identifier of the RDMA connection manager (librdmacm) with its event channel, for one
// connection or one listener.
#pragma once

#include "../../rdma/provider.h"
#include "library.h"

#ifdef VERBATIM_HAS_VERBS

namespace rdma::verbs {

/** Why the provider cannot use a NIC of this kind. Empty for InfiniBand and RoCE. */
std::string whyUnsupported(const ibv_device& nic);

class ConnectionManager {
 public:
  static Result<ConnectionManager> open(const Library& verbs);
  /** Takes over an incoming connection from its listener. */
  static Result<ConnectionManager> adopt(const Library& verbs, rdma_cm_id* incoming);
  ConnectionManager(ConnectionManager&& other) noexcept;
  ~ConnectionManager();

  rdma_cm_id* id() const { return id_; }
  int descriptor() const { return channel_->fd; }

  /**
   * Rejects a NIC of a kind that is not supported, and applies the settings. To be called when the
   * identifier is bound to a NIC, before its route is resolved or its connection is accepted.
   */
  Result<bool> configure(NicSettings settings);

  struct Event {
    rdma_cm_event_type type;
    rdma_cm_id* id;
    int status;
  };
  /** Returns false if there is no event. A channel that fails reports the removal of its NIC. */
  bool next(Event& event);

 private:
  explicit ConnectionManager(const Library& verbs);

  const Library& verbs_;
  rdma_event_channel* channel_ = nullptr;
  rdma_cm_id* id_ = nullptr;
};

}  // namespace rdma::verbs
#endif
