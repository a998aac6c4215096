// A connection to a peer through RDMA NICs. Each NIC accesses the memory of the other side
// directly, without its CPU. Messages, region offers and marks are sent as frames.
#pragma once

#include <deque>
#include <vector>

#include "../../rdma/address-resolver.h"
#include "connection-manager.h"
#include "remote-regions.h"

#ifdef VERBATIM_HAS_VERBS

namespace rdma::verbs {

class VerbsEndpoint final : public Endpoint {
 public:
  static Result<std::unique_ptr<Endpoint>> connect(const Library& verbs, NicSettings settings,
                                                   Address address) noexcept;
  static Result<std::unique_ptr<Endpoint>> accept(const Library& verbs, NicSettings settings,
                                                  rdma_cm_id* incoming) noexcept;

  ~VerbsEndpoint() override;

  int descriptor() const noexcept override { return events_.get(); }
  Arrival receive(std::span<std::byte> into) noexcept override;
  std::string whyEnded() const noexcept override { return queuePair_.whyEnded(); }
  Code send(std::span<const std::byte> message) noexcept override;
  Result<Region> grant(uint64_t bytes, Rights rights) noexcept override;
  void fence() noexcept override;
  Code write(uint64_t key, uint64_t offset, std::span<const std::byte> bytes) noexcept override;
  Code read(uint64_t key, uint64_t offset, size_t bytes) noexcept override;
  std::span<const std::byte> readResult() const noexcept override {
    return remoteRegions_.readResult();
  }
  Code publish(uint64_t key, unsigned mark, uint64_t value) noexcept override {
    return remoteRegions_.publish(key, mark, value);
  }
  uint64_t readMark(const Region& region, unsigned mark) const noexcept override {
    return localRegions_.readMark(region, mark);
  }
  /** Does nothing: an urgent frame makes the descriptor readable. */
  void setSleeping(bool) noexcept override {}
  void setPolling(bool isPolling) noexcept override { queuePair_.setPolled(isPolling); }
  bool poll() noexcept override;
  bool wake() noexcept override;
  void flush() noexcept override;

 private:
  /** Local memory that the peer may access through the NIC. */
  struct LocalRegion {
    RegionToken token;
    Pages memory;
    Registration registration;  // destroyed first
    Marks marks{};
  };

  VerbsEndpoint(const Library& verbs, ConnectionManager manager) noexcept;
  Result<bool> open(NicSettings settings) noexcept;

  Arrival::Kind processFrames() noexcept;
  Arrival::Kind handleConnectionEvent() noexcept;
  bool handleFrame(uint64_t kind, std::span<const std::byte> body) noexcept;
  void sendPending() noexcept;
  bool sendNext() noexcept;
  void add(Frame::Kind kind, std::span<const std::byte> body) noexcept;

  const Library& verbs_;
  ConnectionManager manager_;  // destroyed last
  QueuePair queuePair_;
  Descriptor events_;
  bool isConnected_ = false;
  RegionTable<LocalRegion> localRegions_;
  bool isFenced_ = false;
  RemoteRegions remoteRegions_;
  struct OutgoingFrame {
    Frame::Kind kind;
    std::vector<std::byte> body;
  };
  /**
   * Messages and region offers in their order: a peer accepts an offer only after the messages of
   * the handshake that precede it.
   */
  std::deque<OutgoingFrame> outbox_;
  bool wakesPeer_ = false;  // waiting frames must wake the peer
};

}  // namespace rdma::verbs
#endif
