// A connection to a peer on the same host, over shared memory. A Unix socket carries handshake
// messages, the descriptors of memory, and wake-ups; all other data is written and read in place.
#pragma once

#include <vector>

#include "../../rdma/region-table.h"
#include "segment.h"

namespace rdma::shm {

class ShmEndpoint final : public Endpoint {
 public:
  explicit ShmEndpoint(Descriptor socket) : socket_(std::move(socket)) {}

  int descriptor() const override { return socket_.get(); }
  Arrival receive(std::span<std::byte> into) override;
  Code send(std::span<const std::byte> message) override;
  Result<Region> grant(uint64_t bytes, Rights rights) override;
  void fence() override;
  Code write(uint64_t key, uint64_t offset, std::span<const std::byte> bytes) override;
  Code read(uint64_t key, uint64_t offset, size_t bytes) override;
  std::span<const std::byte> readResult() const override { return readBuffer_; }
  Code publish(uint64_t key, unsigned mark, uint64_t value) override;
  uint64_t readMark(const Region& region, unsigned mark) const override;
  void setSleeping(bool asleep) override;
  bool wake() override;
  void flush() override {}

 private:
  struct SharedRegion {
    RegionToken token;
    Segment segment;
  };

  Code sendPacket(std::byte kind, Bytes body, int descriptor = -1);
  Arrival attachRegion(Bytes packet, Descriptor descriptor);
  std::byte* locate(uint64_t key, Rights rights, uint64_t offset, size_t bytes);

  Descriptor socket_;
  RegionTable<SharedRegion> localRegions_;
  RegionTable<SharedRegion> remoteRegions_;
  std::vector<std::byte> readBuffer_;
  uint64_t sleeps_ = 0;          // odd while this side sleeps; published in the peer's memory
  uint64_t wakeUps_ = 0;         // received; a correct peer sends one per sleep at most
  uint64_t lastWokenSleep_ = 0;  // the last sleep of the peer that was ended by a wake-up
};

}  // namespace rdma::shm
