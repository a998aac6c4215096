// The class `Device` of interface.ts: a reactor, with calls of its connections.
#include "functions.h"
#include "reactor.h"

namespace rdma {

namespace {

class Device final : public Reactor {
 public:
  using Reactor::Reactor;

  static Napi::Function define(Napi::Env env) {
    using Class = addon::Class<Device>;
    return Class::DefineClass(env, "Device",
                              {Class::method<&Device::listen>("listen"),
                               Class::method<&Device::connect>("connect"),
                               Class::method<&Device::connectOver>("connectOver"),
                               Class::method<&Device::whyEnded>("whyEnded"),
                               Class::method<&Device::takeAcceptFailure>("takeAcceptFailure"),
                               Class::method<&Device::adopt>("adopt"),
                               Class::method<&Device::send>("send"),
                               Class::method<&Device::protect>("protect"),
                               Class::method<&Device::grantLinkRegions>("grantLinkRegions"),
                               Class::method<&Device::link>("link"),
                               Class::method<&Device::writeRegister>("writeRegister"),
                               Class::method<&Device::pushRecord>("pushRecord"),
                               Class::method<&Device::holdPayload>("holdPayload"),
                               Class::method<&Device::releasePayload>("releasePayload"),
                               Class::method<&Device::countUnsentPayload>("countUnsentPayload"),
                               Class::method<&Device::flush>("flush"),
                               Class::method<&Device::heartbeat>("heartbeat"),
                               Class::method<&Device::remove>("disconnect"),
                               Class::method<&Device::close>("close"),
                               Class::method<&Device::grant>("grant"),
                               Class::method<&Device::writeLocal>("writeLocal"),
                               Class::method<&Device::fence>("fence"),
                               Class::method<&Device::write>("write"),
                               Class::method<&Device::read>("read"),
                               Class::method<&Device::publish>("publish"),
                               Class::method<&Device::inspect>("inspect"),
                               Class::method<&Device::readMark>("readMark")});
  }

  /** Throws an Error with the reason if the provider is not available. */
  static std::unique_ptr<Device> create(Call& call, const std::string& providerName,
                                        Napi::Value events, Napi::Value inbox, Napi::Value onBurst,
                                        uint32_t trafficClass, int64_t ackTimeoutMs,
                                        uint32_t pollUs) {
    if (!Mac::available()) {
      raise(call.env(), {Code::system, "this runtime does not export OpenSSL's SHA-256"});
      return nullptr;
    }
    const NicSettings settings{static_cast<uint8_t>(trafficClass),
                               static_cast<uint32_t>(ackTimeoutMs)};
    Result<std::unique_ptr<Provider>> provider = openProvider(providerName, settings);
    if (!provider) {
      raise(call.env(), provider.failure());
      return nullptr;
    }
    const std::span<std::byte> slots = bytesOf(events);
    const Burst burst({reinterpret_cast<Event*>(slots.data()), slots.size() / sizeof(Event)},
                      bytesOf(inbox));
    auto device =
        std::make_unique<Device>(call.env(), std::move(*provider), burst,
                                 onBurst.As<Napi::Function>(), std::chrono::microseconds(pollUs));
    device->self_ = Napi::Persistent(call.info.This());
    device->events_ = Napi::Persistent(events);
    device->inbox_ = Napi::Persistent(inbox);
    return device;
  }

 private:
  // ── connections ──

  void listen(Call& call, const std::string& address) {
    const Result<bool> listening = Reactor::listen(address);
    if (!listening) raise(call.env(), listening.failure());
  }

  std::string whyEnded(int32_t id) {
    const Connection* connection = find(id);
    return connection == nullptr ? connectFailure() : connection->endpoint->whyEnded();
  }

  void adopt(Call& call, int descriptor, Bytes received) {
    const Result<bool> adopted = Reactor::adopt(descriptor, received);
    if (!adopted) raise(call.env(), adopted.failure());
  }

  bool send(int32_t id, Bytes message) {
    Connection* connection = find(id);
    return connection != nullptr && connection->endpoint->send(message) == Code::ok;
  }

  using StreamKey = std::span<const std::byte, streamKeyBytes>;

  void protect(int32_t id, StreamKey sending, StreamKey receiving) {
    if (Connection* connection = find(id)) connection->endpoint->protect(sending, receiving);
  }

  /** Reads the optional last argument: the number of times that the rings are halved. */
  static Layout readLayout(Call& call, uint32_t registerCount) {
    const uint32_t halvings = call.hasMore() ? call.next<uint32_t>() : 0;
    call.require(halvings <= halvingsMax, "rings can be halved at most twice");
    return {registerCount, halvings};
  }

  Napi::Value grantLinkRegions(Call& call, int32_t id, uint32_t registerCount) {
    const Layout layout = readLayout(call, registerCount);
    if (!call.good()) return {};
    return grantRegions(call.env(), id, layout.bytes(), Rights::write);
  }

  Napi::Value grantRegions(Napi::Env env, int32_t id, std::span<const uint64_t> sizes,
                           Rights rights) {
    Connection* connection = find(id);
    if (connection == nullptr) return raise(env, {Code::peerGone, "the connection has ended"});
    std::vector<RegionToken> tokens;
    for (const uint64_t bytes : sizes) {
      const Result<Region> region = connection->grant(bytes, rights);
      if (!region) return raise(env, region.failure());
      tokens.push_back(region->token);
    }
    return toBytes(env, std::as_bytes(std::span(tokens)));
  }

  void close() {
    shutDown();
    self_.Reset();
  }

  // ── boards and rings ──

  bool link(Call& call, int32_t id, uint32_t registerCount, LinkTokens localTokens,
            LinkTokens remoteTokens, Bytes sending, Bytes receiving) {
    Connection* connection = find(id);
    const Layout layout = readLayout(call, registerCount);
    if (!call.good()) return false;
    if (connection == nullptr || connection->link || registerCount > registersMax) return false;
    if (sending.size() != macKeysBytes || receiving.size() != macKeysBytes) return false;
    std::array<Region, linkRegions> localRegions;
    std::array<uint64_t, linkRegions> remoteKeys;
    for (size_t i = 0; i < linkRegions; ++i) {
      const uint64_t bytes = layout.bytes()[i];
      const Region* region = connection->findRegion(localTokens[i].key);
      if (region == nullptr || region->token.bytes != bytes) return false;
      localRegions[i] = *region;
      remoteKeys[i] = remoteTokens[i].key;
      // Fails if the peer's region does not exist or is smaller than the layout.
      if (connection->endpoint->write(remoteKeys[i], bytes - 1, asBytes(std::byte{0})) != Code::ok)
        return false;
    }
    LinkKeysPtr keys = makeLinkKeys(sending.first<macKeysBytes>(), receiving.first<macKeysBytes>());
    if (!keys) return false;
    connection->link = std::make_unique<Link>(*connection->endpoint, localRegions, remoteKeys,
                                              layout, std::move(keys));
    return true;
  }

  /** Null if the connection has ended, or has no link yet. */
  Link* linkOf(int32_t id) {
    Connection* connection = find(id);
    return connection == nullptr ? nullptr : connection->link.get();
  }

  void writeRegister(const Recipients& to, int64_t index, Bytes body) {
    if (index < 0 || body.size() != registerBytes) return;
    for (size_t i = 0; i < to.count; ++i) {
      Link* link = linkOf(to.ids[i]);
      if (link && index < link->registerCount())
        link->writeRegister(static_cast<uint32_t>(index), body.data());
    }
  }

  /** Bit i of the result is set if the ring of the i-th peer had room. */
  uint32_t pushRecord(const Recipients& to, uint32_t ringId, Bytes bytes,
                      uint32_t split, uint32_t word1, uint32_t word2, Napi::Value hash2) {
    const size_t length = bytes.size();
    if (ringId >= ringCount || length > recordBytesMax(ringId) || split > length) return 0;
    RecordContent content{bytes, split, {word1, word2}, {}, {}};
    hash(content, bytesOf(hash2));
    uint32_t pushed = 0;
    for (size_t i = 0; i < to.count; ++i) {
      Link* link = linkOf(to.ids[i]);
      if (link != nullptr && link->pushRecord(ringId, content)) pushed |= 1u << i;
    }
    return pushed;
  }

  void holdPayload() { Reactor::holdPayload(true); }
  void releasePayload() { Reactor::holdPayload(false); }

  // ── regions ──

  /** May be null. */
  const Region* localRegionOf(int32_t id, RegionToken token) {
    const Connection* connection = find(id);
    return connection == nullptr ? nullptr : connection->findRegion(token.key);
  }

  Napi::Value grant(Call& call, int32_t id, int64_t bytes, const std::string& rights) {
    return grantRegions(call.env(), id, std::array{static_cast<uint64_t>(bytes)},
                        rights == "write" ? Rights::write : Rights::read);
  }

  bool writeLocal(int32_t id, RegionToken token, Bytes bytes) {
    const Region* region = localRegionOf(id, token);
    const bool fits = region != nullptr && region->token.rights == Rights::read &&
                      bytes.size() <= region->token.bytes;
    // Not std::ranges::copy, which GCC 12 compiles to a loop over single bytes.
    if (fits && !bytes.empty()) std::memcpy(region->memory, bytes.data(), bytes.size());
    return fits;
  }

  const char* read(int32_t id, RegionToken token, int64_t offset, int64_t bytes) {
    Connection* connection = find(id);
    if (connection == nullptr) return nameOf(Code::peerGone);
    const Code code = connection->read(token.key, offset, bytes);
    // No descriptor reports a read that is complete at once, so the loop must not go to sleep.
    if (connection->hasReadResult()) stayAwake();
    return nameOf(code);
  }

  // ── one-sided operations for conformance tests and benchmarks ──

  void fence(int32_t id) {
    if (Connection* connection = find(id)) connection->endpoint->fence();
  }

  const char* write(int32_t id, RegionToken token, int64_t offset, Bytes bytes) {
    Connection* connection = find(id);
    if (connection == nullptr) return nameOf(Code::peerGone);
    return nameOf(connection->endpoint->write(token.key, offset, bytes));
  }

  const char* publish(int32_t id, RegionToken token, int mark, int64_t value) {
    Connection* connection = find(id);
    if (connection == nullptr) return nameOf(Code::peerGone);
    return nameOf(connection->endpoint->publish(token.key, mark, value));
  }

  Napi::Value inspect(Call& call, int32_t id, RegionToken token) {
    const Region* region = localRegionOf(id, token);
    if (region == nullptr) return call.env().Undefined();
    return toBytes(call.env(), {region->memory, region->token.bytes});
  }

  Napi::Value readMark(Call& call, int32_t id, RegionToken token, int mark) {
    const Region* region = localRegionOf(id, token);
    if (region == nullptr) return call.env().Undefined();
    return Napi::Value::From(call.env(), find(id)->endpoint->readMark(*region, mark));
  }

  /** Keeps the device from the garbage collector until it is closed. */
  Napi::Reference<Napi::Value> self_;
  Napi::Reference<Napi::Value> events_;
  Napi::Reference<Napi::Value> inbox_;
};

}  // namespace

}  // namespace rdma

static Napi::Object initialise(Napi::Env env, Napi::Object exports) {
  exports.Set("Device", rdma::Device::define(env));
  addon::setFunction<rdma::probeNic>(exports, "probeNic");
  addon::setFunction<rdma::socketOwner>(exports, "socketOwner");
  addon::setFunction<rdma::socketPair>(exports, "socketPair");
  addon::setFunction<rdma::duplicateSocket>(exports, "duplicateSocket");
  return exports;
}

NODE_API_MODULE(rdma, initialise)
