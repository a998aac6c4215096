// A connection in the event loop: an endpoint, its link, and the events that wait for delivery.
#pragma once

#include <memory>
#include <vector>

#include "../memory/link.h"
#include "event-loop.h"

namespace rdma {

/** Exists from the first packet on. `link` is added once the peer has authenticated. */
class Connection final : public ReadableHandler {
 public:
  Connection(int32_t id, std::unique_ptr<Endpoint> endpoint, Burst& burst)
      : id(id), endpoint(std::move(endpoint)), burst_(burst) {}

  void onReadable() override;
  /** Takes in what has arrived without a wake-up. `isPolling`: as in `Endpoint::setPolling`. */
  void poll(bool isPolling);
  /** True if it has a link and has not ended. */
  bool isLinked() const { return link && disconnectReason == DisconnectReason::none; }

  /**
   * Starts a read from a region of the peer. Returns `noSlot` until the result of the last one was
   * delivered.
   */
  Code read(uint64_t key, uint64_t offset, size_t bytes);
  bool hasReadResult() const { return isReading_ && !endpoint->readResult().empty(); }
  /** Adds the result of a finished read to the burst. */
  void deliverRead();

  Result<Region> grant(uint64_t bytes, Rights rights);
  /** The local region that was granted under this key; null if there is none. */
  const Region* findRegion(uint64_t key) const;

  const int32_t id;
  const std::unique_ptr<Endpoint> endpoint;
  std::unique_ptr<Link> link;
  uv_handle_t* handle = nullptr;
  DisconnectReason disconnectReason = DisconnectReason::none;
  bool isWoken = false;
  /**
   * True if a message waits for delivery. Nothing more is received until then, since what follows
   * may depend on the reply.
   */
  bool hasMessage = false;
  /** True if the burst contains the end of this connection. It is removed after the delivery. */
  bool isReported = false;

 private:
  Burst& burst_;
  std::vector<Region> regions_;
  bool isReading_ = false;
};

}  // namespace rdma
