// An RDMA NIC in software: the peer's writes arrive as frames, and reach a local region only if
// key, rights and bounds are valid. Local writes wait in a mirror of the peer's region until the
// socket accepts them.
#pragma once

#include <deque>

#include "../../rdma/mirror.h"
#include "../../rdma/region-table.h"
#include "framed-socket.h"

namespace rdma::tcp {

class TcpEndpoint final : public Endpoint {
 public:
  /** `connected`: false while the TCP connection is being established. */
  TcpEndpoint(Descriptor socket, bool connected);

  /** Adds bytes that were read from the socket before. Returns false if there are too many. */
  bool addReceived(Bytes bytes) { return socket_.addReceived(bytes); }

  int descriptor() const override { return socket_.descriptor(); }
  Arrival receive(std::span<std::byte> into) override;
  Code send(std::span<const std::byte> message) override;
  void protect(std::span<const std::byte, streamKeyBytes> sending,
               std::span<const std::byte, streamKeyBytes> receiving) override;
  Result<Region> grant(uint64_t bytes, Rights rights) override;
  void fence() override;
  Code write(uint64_t key, uint64_t offset, std::span<const std::byte> bytes) override;
  Code read(uint64_t key, uint64_t offset, size_t bytes) override;
  std::span<const std::byte> readResult() const override;
  Code publish(uint64_t key, unsigned mark, uint64_t value) override {
    return remoteRegions_.publish(key, mark, value);
  }
  uint64_t readMark(const Region& region, unsigned mark) const override {
    return localRegions_.readMark(region, mark);
  }
  /** Does nothing: regions change only in `receive`, so no wake-up can be lost. */
  void setSleeping(bool) override {}
  bool wake() override;
  void flush() override;
  bool hasUnsent(uint64_t key) override;

 private:
  /** Local memory that was granted to the peer. */
  struct LocalRegion {
    RegionToken token;
    Pages memory;
    Marks marks{};
  };
  /** Memory of the peer that was granted to this side. */
  struct RemoteRegion {
    RegionToken token;
    Mirror mirror;  // for regions with write access
  };
  /** The part of a read by the peer that was not sent yet. */
  struct PeerRead {
    const LocalRegion* region = nullptr;
    uint64_t offset = 0;
    uint64_t remaining = 0;
  };

  LocalRegion* findLocalRegion(const Frame& frame, Rights rights, uint64_t bytes);
  /** Carries out a frame. Returns false if the peer may not send it. */
  bool handleFrame(const Frame& frame, Bytes body);
  bool addRemoteRegion(const Frame& frame, Rights rights);
  bool appendReadData(Bytes part);
  bool fillSocket();
  bool fillRoundRobin();
  bool fillReadResponse();
  bool fillFromMirrors();

  FramedSocket socket_;
  bool isWritable_;  // false after the socket was full, until it may have room again
  std::deque<std::vector<std::byte>> pendingMessages_;
  RegionTable<LocalRegion> localRegions_;
  RegionTable<RemoteRegion> remoteRegions_;
  size_t announced_ = 0;  // local regions that were announced to the peer
  bool isFenced_ = false;
  PeerRead peerRead_;
  bool isReadersTurn_ = false;
  Frame pendingRead_{};  // a read request of this side, until it is sent
  std::vector<std::byte> readBuffer_;
  size_t readBytes_ = 0;
};

}  // namespace rdma::tcp
