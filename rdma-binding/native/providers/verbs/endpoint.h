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
                                                   Address address);
  static Result<std::unique_ptr<Endpoint>> accept(const Library& verbs, NicSettings settings,
                                                  rdma_cm_id* incoming);

  ~VerbsEndpoint() override;

  int descriptor() const override { return events_.get(); }
  Arrival receive(std::span<std::byte> into) override;
  std::string whyEnded() const override { return queuePair_.whyEnded(); }
  Code send(std::span<const std::byte> message) override;
  Result<Region> grant(uint64_t bytes, Rights rights) override;
  void fence() override;
  Code write(uint64_t key, uint64_t offset, std::span<const std::byte> bytes) override;
  Code read(uint64_t key, uint64_t offset, size_t bytes) override;
  std::span<const std::byte> readResult() const override {
    return remoteRegions_.readResult();
  }
  Code publish(uint64_t key, unsigned mark, uint64_t value) override {
    return remoteRegions_.publish(key, mark, value);
  }
  uint64_t readMark(const Region& region, unsigned mark) const override {
    return localRegions_.readMark(region, mark);
  }
  /** Does nothing: an urgent frame makes the descriptor readable. */
  void setSleeping(bool) override {}
  void setPolling(bool isPolling) override { queuePair_.setPolled(isPolling); }
  bool poll() override;
  bool wake() override;
  void flush() override;

 private:
  /** Local memory that the peer may access through the NIC. */
  struct LocalRegion {
    RegionToken token;
    Pages memory;
    Registration registration;  // destroyed first
    Marks marks{};
  };

  VerbsEndpoint(const Library& verbs, ConnectionManager manager);
  Result<bool> open(NicSettings settings);

  Arrival::Kind processFrames();
  Arrival::Kind handleConnectionEvent();
  bool handleFrame(uint64_t kind, std::span<const std::byte> body);
  void sendPending();
  bool sendNext();
  void add(Frame::Kind kind, std::span<const std::byte> body);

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
