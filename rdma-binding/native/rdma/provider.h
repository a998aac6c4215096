// The interface of a provider (`shm`, `tcp`, `verbs`): a connection to one peer, over which each
// side grants the other access to memory. All calls come from one thread, and none blocks. The peer
// may be Byzantine: it can change the memory granted to it and nothing else. All failures are
// returned as values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <type_traits>

#include "descriptor.h"
#include "result.h"

namespace rdma {

using Bytes = std::span<const std::byte>;

/** The memory of a value, as it is sent and hashed. */
template <typename T>
Bytes asBytes(const T& value) {
  return std::as_bytes(std::span<const T, 1>(&value, 1));
}

/** Copies bytes into a value. Returns false if their number is wrong. */
template <typename T>
bool readValue(Bytes bytes, T& value) {
  if (bytes.size() != sizeof value) return false;
  std::memcpy(static_cast<void*>(&value), bytes.data(), sizeof value);
  return true;
}

/** What the peer may do with a region: never both. */
enum class Rights : uint64_t { write = 1, read = 2 };

/** Names a region to the peer that it was granted to. Security does not depend on its secrecy. */
struct RegionToken {
  uint64_t key = 0;
  uint64_t bytes = 0;
  Rights rights = Rights::write;
};
// Tokens are sent as raw memory: padding would disclose other data.
static_assert(std::has_unique_object_representations_v<RegionToken>);

/** Local memory that one peer may access. Lives as long as its endpoint. */
struct Region {
  RegionToken token;
  std::byte* memory = nullptr;
};

constexpr size_t messageBytesMax = 4096;
constexpr size_t readBytesMax = 1 << 20;
constexpr size_t streamKeyBytes = 32;
constexpr size_t regionsMax = 4;  // granted by each side of an endpoint
/**
 * Largest region. The mirror of a region that a peer grants takes as much memory here, and `verbs`
 * pins it; the peer must not decide how much that is.
 */
constexpr uint64_t regionBytesMax = 16 << 20;
constexpr unsigned marksMax = 7;  // of a writable region

struct Arrival {
  /**
   * `woken`: the peer published a mark or sent a wake-up. `nothing`: neither, or only a part has
   * arrived, which is not an error of the peer.
   */
  enum Kind : uint8_t { nothing, woken, message, disconnected, violation } kind;
  size_t bytes = 0;
};

/** A connection to one peer. The destructor closes it without waiting for the peer. */
class Endpoint {
 public:
  virtual ~Endpoint() = default;

  /**
   * Readable when `receive` should be called: data has arrived, or the connection accepts more of
   * the data that waits.
   */
  virtual int descriptor() const = 0;
  /**
   * Processes one arrival. A message is copied to `into`, which holds `messageBytesMax`. After a
   * message, call it again even if the descriptor is not readable: more data may have arrived with
   * it.
   */
  virtual Arrival receive(std::span<std::byte> into) = 0;
  /** Why `receive` has reported the end, if this provider knows more than that it has ended. */
  virtual std::string whyEnded() const { return {}; }
  /** The message arrives after all earlier writes and marks. */
  virtual Code send(std::span<const std::byte> message) = 0;

  /**
   * Encrypts everything that either side sends from here on. To be called once the peer has
   * authenticated. Does nothing in `shm`, where no third party can read or change the data, and in
   * `verbs`: NICs do not encrypt, so others on the network can read it, but changes fail the MAC.
   */
  virtual void protect(std::span<const std::byte, streamKeyBytes> /* sending */,
                       std::span<const std::byte, streamKeyBytes> /* receiving */) {}

  /**
   * Grants the peer access to `bytes` of new, zeroed memory. To be called only for an authenticated
   * peer: until the first grant, a region offered by the peer is a violation.
   */
  virtual Result<Region> grant(uint64_t bytes, Rights rights) = 0;
  /** Revokes all grants for good. Once it returns, the peer can neither change nor read a byte. */
  virtual void fence() = 0;

  /**
   * Writes to a region of the peer. Writes arrive in order, and later calls do not tear them.
   * `bytes` must not be empty.
   */
  virtual Code write(uint64_t key, uint64_t offset, std::span<const std::byte> bytes) = 0;
  /**
   * Starts to copy 1 to `readBytesMax` bytes from a region of the peer, which may change meanwhile.
   * One read at a time: the next may start when `readResult` has returned the last one.
   */
  virtual Code read(uint64_t key, uint64_t offset, size_t bytes) = 0;
  /**
   * The result of the last read, in private memory, until the next `read`. Empty while the read is
   * in progress.
   */
  virtual std::span<const std::byte> readResult() const = 0;

  /**
   * Sets a mark of a writable region of the peer. The peer sees the value only when it also sees
   * all earlier writes to that region. Of several values it may see only the last, so marks need no
   * queue and are never lost. Data for the first region is sent before data for the second.
   */
  virtual Code publish(uint64_t key, unsigned mark, uint64_t value) = 0;
  /** A mark that the peer set in a local region: any value at all if the peer is Byzantine. */
  virtual uint64_t readMark(const Region& region, unsigned mark) const = 0;

  /**
   * `setSleeping(true)` announces that this side is about to wait for `descriptor`. Check all marks
   * once more after the call; then no wake-up of the peer is lost. Call `setSleeping(false)` after
   * waking.
   */
  virtual void setSleeping(bool asleep) = 0;
  /**
   * While this is on, `descriptor` need not become readable for what `poll` finds. Call `poll` once
   * more after turning it off.
   */
  virtual void setPolling(bool /* isPolling */) {}
  /**
   * Takes in marks that have arrived without a wake-up. Returns true if `receive` has a message or
   * the end of the connection to report. Only `verbs` has to look for them.
   */
  virtual bool poll() { return false; }
  /**
   * Wakes the peer if it sleeps, and is cheap if it does not. Also sends waiting data, as far as
   * the connection accepts it. Returns false if the wake-up could not be sent: try again.
   */
  virtual bool wake() = 0;
  /**
   * To be called at the end of each turn: sends waiting data like `wake`, without waking the peer.
   */
  virtual void flush() = 0;
  /** True while writes to this region of the peer wait for the connection. Only `tcp` tells. */
  virtual bool hasUnsent(uint64_t /* key */) { return false; }
};

class Listener {
 public:
  virtual ~Listener() = default;
  virtual int descriptor() const = 0;
  /**
   * Returns the next incoming connection, or null if there is none. The failure `peerGone` concerns
   * only one connection. After the failure `nicRemoved` no more will come.
   */
  virtual Result<std::unique_ptr<Endpoint>> accept() = 0;
  /** False if peers can no longer reach this listener. */
  virtual bool isReachable() const { return true; }
};

class Provider {
 public:
  virtual ~Provider() = default;
  virtual Result<std::unique_ptr<Listener>> listen(const std::string& address) = 0;
  virtual Result<std::unique_ptr<Endpoint>> connect(const std::string& address) = 0;
  /**
   * Takes over a connection that another listener accepted, with the bytes that it has read from
   * it. Only `tcp` can.
   */
  virtual Result<std::unique_ptr<Endpoint>> adopt(Descriptor, std::span<const std::byte>) {
    return Failure{Code::badArgument, "this provider takes over no connections"};
  }
};

/** Properties of the connections of an RDMA NIC, as `NicSettings` in interface.ts. */
struct NicSettings {
  uint8_t trafficClass = 0;
  uint32_t ackTimeoutMs = 0;
};

/** Opens a provider by its name, or returns the reason why it is not available. */
Result<std::unique_ptr<Provider>> openProvider(const std::string& name,
                                               NicSettings settings = {});

}  // namespace rdma
