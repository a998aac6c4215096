// Converts between JavaScript and C++ values, and a `Failure` into an exception.
#pragma once

#include <napi.h>

#include <cstring>
#include <span>
#include <string>

#include "../rdma/provider.h"

namespace rdma {

/** The memory of a Uint8Array; empty for any other value. Valid until JavaScript runs again. */
inline std::span<std::byte> bytesOf(const Napi::Value& value) noexcept {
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

inline int64_t integerOf(const Napi::Value& value) noexcept {
  int64_t integer = 0;
  napi_get_value_int64(value.Env(), value, &integer);
  return integer;
}

/** Empty if the value is not a string. */
inline std::string textOf(const Napi::Value& value) noexcept {
  return value.IsString() ? value.As<Napi::String>().Utf8Value() : std::string();
}

/** In a worker that is being terminated, arrays can no longer be created, and `Data()` is null. */
inline Napi::Value toBytes(Napi::Env env, std::span<const std::byte> bytes) noexcept {
  Napi::Uint8Array array = Napi::Uint8Array::New(env, bytes.size());
  if (array.Data() != nullptr) std::memcpy(array.Data(), bytes.data(), bytes.size());
  return array;
}

/** JavaScript holds tokens as opaque bytes. Returns zeroes if their number is wrong. */
template <typename Tokens = RegionToken>
Tokens tokenOf(const Napi::Value& value) noexcept {
  Tokens tokens{};
  readValue(bytesOf(value), tokens);
  return tokens;
}

inline Napi::Value raise(Napi::Env env, const Failure& failure) noexcept {
  Napi::Error error = Napi::Error::New(env, failure.message);
  error.Value().Set("code", Napi::String::New(env, nameOf(failure.code)));
  error.ThrowAsJavaScriptException();
  return env.Undefined();
}

}  // namespace rdma
