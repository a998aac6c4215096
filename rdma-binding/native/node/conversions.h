// Converts between JavaScript and C++ values, and a `Failure` into an exception.
#pragma once

#include <cstring>

#include "../addon/binding.h"
#include "../memory/layout.h"
#include "../rdma/provider.h"

namespace rdma {

using addon::Call;
using LinkTokens = std::array<RegionToken, linkRegions>;

/** The memory of a Uint8Array; empty for any other value. Valid until JavaScript runs again. */
inline std::span<std::byte> bytesOf(const Napi::Value& value) {
  void* data = nullptr;
  size_t length = 0;
  napi_typedarray_type type;
  if (napi_get_typedarray_info(value.Env(), value, &type, &length, &data, nullptr, nullptr) !=
          napi_ok ||
      type != napi_uint8_array) {
    return {};
  }
  return {static_cast<std::byte*>(data), length};
}

/** In a worker that is being terminated, arrays can no longer be created, and `Data()` is null. */
inline Napi::Value toBytes(Napi::Env env, std::span<const std::byte> bytes) {
  Napi::Uint8Array array = Napi::Uint8Array::New(env, bytes.size());
  if (array.Data() != nullptr) std::memcpy(array.Data(), bytes.data(), bytes.size());
  return array;
}

/** JavaScript holds tokens as opaque bytes. They are zeroes if their number is wrong. */
template <typename Tokens>
  requires std::same_as<Tokens, RegionToken> || std::same_as<Tokens, LinkTokens>
Tokens read(Call& call, addon::As<Tokens>) {
  Tokens tokens{};
  readValue(call.next<std::span<std::byte>>(), tokens);
  return tokens;
}

/** `Recipients` of interface.ts: one connection, or an Int32Array of them. Always the first argument. */
struct Recipients {
  static constexpr size_t countMax = 32;
  std::array<int32_t, countMax> ids{};
  size_t count = 0;
};

inline Recipients read(Call& call, addon::As<Recipients>) {
  if (call.info[0].IsNumber()) return {{call.next<int32_t>()}, 1};
  const auto ids = call.next<std::span<const int32_t>>();
  Recipients recipients;
  if (!call.require(ids.size() <= Recipients::countMax, "at most 32 connections expected")) return {};
  for (const int32_t id : ids) recipients.ids[recipients.count++] = id;
  return recipients;
}

inline Napi::Value raise(Napi::Env env, const Failure& failure) {
  Napi::Error error = Napi::Error::New(env, failure.message);
  error.Value().Set("code", Napi::String::New(env, nameOf(failure.code)));
  error.ThrowAsJavaScriptException();
  return env.Undefined();
}

}  // namespace rdma
