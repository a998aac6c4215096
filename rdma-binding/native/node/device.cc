// The class `Device` of interface.ts: converts arguments, and calls the reactor and its
// connections.
#include <cstring>

#include "conversions.h"
#include "functions.h"
#include "reactor.h"

namespace rdma {

namespace {

Napi::Value codeOf(Napi::Env env, Code code) noexcept {
  return Napi::String::New(env, nameOf(code));
}

class Device final : public Napi::ObjectWrap<Device> {
 public:
  static Napi::Function define(Napi::Env env) {
    return DefineClass(env, "Device",
                       {
                           InstanceMethod<&Device::listen>("listen"),
                           InstanceMethod<&Device::connect>("connect"),
                           InstanceMethod<&Device::connectOver>("connectOver"),
                           InstanceMethod<&Device::adopt>("adopt"),
                           InstanceMethod<&Device::send>("send"),
                           InstanceMethod<&Device::protect>("protect"),
                           InstanceMethod<&Device::grantLinkRegions>("grantLinkRegions"),
                           InstanceMethod<&Device::link>("link"),
                           InstanceMethod<&Device::writeRegister>("writeRegister"),
                           InstanceMethod<&Device::pushRecord>("pushRecord"),
                           InstanceMethod<&Device::flush>("flush"),
                           InstanceMethod<&Device::heartbeat>("heartbeat"),
                           InstanceMethod<&Device::disconnect>("disconnect"),
                           InstanceMethod<&Device::close>("close"),
                           InstanceMethod<&Device::grant>("grant"),
                           InstanceMethod<&Device::writeLocal>("writeLocal"),
                           InstanceMethod<&Device::fence>("fence"),
                           InstanceMethod<&Device::write>("write"),
                           InstanceMethod<&Device::read>("read"),
                           InstanceMethod<&Device::publish>("publish"),
                           InstanceMethod<&Device::inspect>("inspect"),
                           InstanceMethod<&Device::readMark>("readMark"),
                       });
  }

  /**
   * `(provider, events, inbox, onBurst, trafficClass, ackTimeoutMs)`. Throws an Error with the
   * reason if the provider is not available.
   */
  explicit Device(const Napi::CallbackInfo& info) : ObjectWrap(info) {
    const Napi::Env env = info.Env();
    if (!Sha256::available()) {
      raise(env, {Code::system, "this runtime does not export OpenSSL's SHA-256"});
      return;
    }
    const NicSettings settings{static_cast<uint8_t>(integerOf(info[4])),
                               static_cast<uint32_t>(integerOf(info[5]))};
    Result<std::unique_ptr<Provider>> provider = openProvider(textOf(info[0]), settings);
    if (!provider) {
      raise(env, provider.failure());
      return;
    }
    const std::span<std::byte> events = bytesOf(info[1]);
    const Burst burst({reinterpret_cast<Event*>(events.data()), events.size() / sizeof(Event)},
                      bytesOf(info[2]));
    events_ = Napi::Persistent(info[1]);
    inbox_ = Napi::Persistent(info[2]);
    reactor_ =
        std::make_unique<Reactor>(env, std::move(*provider), burst, info[3].As<Napi::Function>());
    isOpen_ = true;
    Ref();  // until it is closed
  }

 private:
  // ── connections ──

  Napi::Value listen(const Napi::CallbackInfo& info) {
    const Result<bool> listening = reactor_->listen(textOf(info[0]));
    return listening ? info.Env().Undefined() : raise(info.Env(), listening.failure());
  }

  Napi::Value connect(const Napi::CallbackInfo& info) {
    return Napi::Number::New(info.Env(), reactor_->connect(textOf(info[0])));
  }

  Napi::Value connectOver(const Napi::CallbackInfo& info) {
    const auto descriptor = static_cast<int>(integerOf(info[0]));
    return Napi::Number::New(info.Env(), reactor_->connectOver(descriptor));
  }

  Napi::Value adopt(const Napi::CallbackInfo& info) {
    const Result<bool> adopted =
        reactor_->adopt(static_cast<int>(integerOf(info[0])), bytesOf(info[1]));
    return adopted ? info.Env().Undefined() : raise(info.Env(), adopted.failure());
  }

  Napi::Value send(const Napi::CallbackInfo& info) {
    Connection* connection = connectionOf(info[0]);
    const bool sent =
        connection != nullptr && connection->endpoint->send(bytesOf(info[1])) == Code::ok;
    return Napi::Boolean::New(info.Env(), sent);
  }

  void protect(const Napi::CallbackInfo& info) {
    Connection* connection = connectionOf(info[0]);
    const std::span<std::byte> sending = bytesOf(info[1]);
    const std::span<std::byte> receiving = bytesOf(info[2]);
    if (connection != nullptr && sending.size() == streamKeyBytes &&
        receiving.size() == streamKeyBytes) {
      connection->endpoint->protect(sending.first<streamKeyBytes>(),
                                    receiving.first<streamKeyBytes>());
    }
  }

  Napi::Value grantLinkRegions(const Napi::CallbackInfo& info) {
    const Layout layout{static_cast<uint32_t>(integerOf(info[1]))};
    return grantRegions(info, layout.bytes(), Rights::write);
  }

  Napi::Value grantRegions(const Napi::CallbackInfo& info, std::span<const uint64_t> sizes,
                           Rights rights) noexcept {
    Connection* connection = connectionOf(info[0]);
    if (connection == nullptr)
      return raise(info.Env(), {Code::peerGone, "the connection has ended"});
    std::vector<RegionToken> tokens;
    for (const uint64_t bytes : sizes) {
      const Result<Region> region = connection->grant(bytes, rights);
      if (!region) return raise(info.Env(), region.failure());
      tokens.push_back(region->token);
    }
    return toBytes(info.Env(), std::as_bytes(std::span(tokens)));
  }

  void disconnect(const Napi::CallbackInfo& info) {
    reactor_->remove(static_cast<int32_t>(integerOf(info[0])));
  }

  void close(const Napi::CallbackInfo&) {
    reactor_->shutDown();
    if (std::exchange(isOpen_, false)) Unref();
  }

  Connection* connectionOf(const Napi::Value& id) noexcept {
    return reactor_->find(static_cast<int32_t>(integerOf(id)));
  }

  // ── boards and rings ──

  Napi::Value link(const Napi::CallbackInfo& info) {
    // (id, register count, local tokens, remote tokens, sending keys, receiving keys)
    Connection* connection = connectionOf(info[0]);
    const Layout layout{static_cast<uint32_t>(integerOf(info[1]))};
    const auto localTokens = tokenOf<std::array<RegionToken, linkRegions>>(info[2]);
    const auto remoteTokens = tokenOf<std::array<RegionToken, linkRegions>>(info[3]);
    const std::span<std::byte> sending = bytesOf(info[4]);
    const std::span<std::byte> receiving = bytesOf(info[5]);
    bool fits = connection != nullptr && !connection->link &&
                layout.registerCount <= registersMax && sending.size() == macKeysBytes &&
                receiving.size() == macKeysBytes;
    std::array<Region, linkRegions> localRegions;
    std::array<uint64_t, linkRegions> remoteKeys;
    for (size_t i = 0; i < linkRegions && fits; ++i) {
      const uint64_t bytes = layout.bytes()[i];
      const Region* region = connection->findRegion(localTokens[i].key);
      remoteKeys[i] = remoteTokens[i].key;
      fits = region != nullptr && region->token.bytes == bytes &&
             // Fails if the peer's region does not exist or is smaller than the layout.
             connection->endpoint->write(remoteKeys[i], bytes - 1, asBytes(std::byte{0})) ==
                 Code::ok;
      if (fits) localRegions[i] = *region;
    }
    if (!fits) return Napi::Boolean::New(info.Env(), false);
    LinkKeysPtr keys = makeLinkKeys(sending.first<macKeysBytes>(), receiving.first<macKeysBytes>());
    if (keys) {
      connection->link = std::make_unique<Link>(*connection->endpoint, localRegions, remoteKeys,
                                                layout, std::move(keys));
    }
    return Napi::Boolean::New(info.Env(), connection->link != nullptr);
  }

  void writeRegister(const Napi::CallbackInfo& info) {
    Connection* connection = connectionOf(info[0]);
    const int64_t registerIndex = integerOf(info[1]);
    const std::span<std::byte> body = bytesOf(info[2]);
    if (connection != nullptr && connection->link && registerIndex >= 0 &&
        registerIndex < connection->link->registerCount() && body.size() == registerBytes) {
      connection->link->writeRegister(static_cast<uint32_t>(registerIndex), body.data());
    }
  }

  Napi::Value pushRecord(const Napi::CallbackInfo& info) {
    // (ids, ring, parts, split, word1, word2, hash2?)
    // → bit i is set if the ring of the i-th peer had room
    const Napi::Env env = info.Env();
    const auto ids = info[0].As<Napi::Array>();
    const auto ringId = static_cast<uint32_t>(integerOf(info[1]));
    const auto parts = info[2].As<Napi::Array>();
    std::vector<Bytes> spans;
    size_t length = 0;
    for (uint32_t i = 0; i < parts.Length(); ++i) {
      spans.push_back(bytesOf(parts.Get(i).UnwrapOr(env.Undefined())));
      length += spans.back().size();
    }
    const auto split = static_cast<size_t>(integerOf(info[3]));
    uint32_t pushed = 0;
    if (ringId >= ringCount || length > recordBytesMax(ringId) || split > length) {
      return Napi::Number::New(env, pushed);
    }
    RecordContent content{
        spans,
        static_cast<uint32_t>(length),
        static_cast<uint32_t>(split),
        {static_cast<uint32_t>(integerOf(info[4])), static_cast<uint32_t>(integerOf(info[5]))},
        {},
        {}};
    hash(content, info[6].IsUndefined() ? Bytes{} : Bytes{bytesOf(info[6])});
    for (uint32_t i = 0; i < ids.Length() && i < 32; ++i) {
      Connection* connection = connectionOf(ids.Get(i).UnwrapOr(env.Undefined()));
      if (connection != nullptr && connection->link &&
          connection->link->pushRecord(ringId, content))
        pushed |= 1u << i;
    }
    return Napi::Number::New(env, pushed);
  }

  void flush(const Napi::CallbackInfo&) {
    reactor_->flush();
  }

  Napi::Value heartbeat(const Napi::CallbackInfo& info) {
    return Napi::Boolean::New(info.Env(), reactor_->heartbeat());
  }

  // ── regions ──

  /** The local region that the first two arguments name: a connection and a token. May be null. */
  const Region* localRegionOf(const Napi::CallbackInfo& info) noexcept {
    const Connection* connection = connectionOf(info[0]);
    return connection == nullptr ? nullptr : connection->findRegion(tokenOf(info[1]).key);
  }

  Napi::Value grant(const Napi::CallbackInfo& info) {
    const bool isWritable = textOf(info[2]) == "write";
    return grantRegions(info, std::array{static_cast<uint64_t>(integerOf(info[1]))},
                        isWritable ? Rights::write : Rights::read);
  }

  Napi::Value writeLocal(const Napi::CallbackInfo& info) {
    const Region* region = localRegionOf(info);
    const std::span<const std::byte> bytes = bytesOf(info[2]);
    const bool fits = region != nullptr && region->token.rights == Rights::read &&
                      bytes.size() <= region->token.bytes;
    // Not std::ranges::copy, which GCC 12 compiles to a loop over single bytes.
    if (fits && !bytes.empty()) std::memcpy(region->memory, bytes.data(), bytes.size());
    return Napi::Boolean::New(info.Env(), fits);
  }

  Napi::Value read(const Napi::CallbackInfo& info) {
    Connection* connection = connectionOf(info[0]);
    if (connection == nullptr) return codeOf(info.Env(), Code::peerGone);
    const auto offset = static_cast<uint64_t>(integerOf(info[2]));
    const auto bytes = static_cast<size_t>(integerOf(info[3]));
    return codeOf(info.Env(), connection->read(tokenOf(info[1]).key, offset, bytes));
  }

  // ── one-sided operations for conformance tests and benchmarks ──

  void fence(const Napi::CallbackInfo& info) {
    if (Connection* connection = connectionOf(info[0])) connection->endpoint->fence();
  }

  Napi::Value write(const Napi::CallbackInfo& info) {
    Connection* connection = connectionOf(info[0]);
    if (connection == nullptr) return codeOf(info.Env(), Code::peerGone);
    const auto offset = static_cast<uint64_t>(integerOf(info[2]));
    return codeOf(info.Env(),
                  connection->endpoint->write(tokenOf(info[1]).key, offset, bytesOf(info[3])));
  }

  Napi::Value publish(const Napi::CallbackInfo& info) {
    Connection* connection = connectionOf(info[0]);
    if (connection == nullptr) return codeOf(info.Env(), Code::peerGone);
    const auto mark = static_cast<unsigned>(integerOf(info[2]));
    const auto value = static_cast<uint64_t>(integerOf(info[3]));
    return codeOf(info.Env(), connection->endpoint->publish(tokenOf(info[1]).key, mark, value));
  }

  Napi::Value inspect(const Napi::CallbackInfo& info) {
    const Region* region = localRegionOf(info);
    if (region == nullptr) return info.Env().Undefined();
    return toBytes(info.Env(), {region->memory, region->token.bytes});
  }

  Napi::Value readMark(const Napi::CallbackInfo& info) {
    const Region* region = localRegionOf(info);
    if (region == nullptr) return info.Env().Undefined();
    const auto mark = static_cast<unsigned>(integerOf(info[2]));
    const uint64_t value = connectionOf(info[0])->endpoint->readMark(*region, mark);
    return Napi::Number::New(info.Env(), static_cast<double>(value));
  }

  Napi::Reference<Napi::Value> events_;
  Napi::Reference<Napi::Value> inbox_;
  std::unique_ptr<Reactor> reactor_;
  bool isOpen_ = false;
};

}  // namespace

}  // namespace rdma

static Napi::Object initialise(Napi::Env env, Napi::Object exports) {
  exports.Set("Device", rdma::Device::define(env));
  exports.Set("probeNic", Napi::Function::New(env, rdma::probeNic));
  exports.Set("socketOwner", Napi::Function::New(env, rdma::socketOwner));
  exports.Set("socketPair", Napi::Function::New(env, rdma::socketPair));
  exports.Set("duplicateSocket", Napi::Function::New(env, rdma::duplicateSocket));
  return exports;
}

NODE_API_MODULE(rdma, initialise)
