// Makes C++ functions and classes callable from JavaScript, for this addon and that of
// `ledger/bulk`. The types of the parameters say how the arguments are read and validated. A function
// runs only if all of them are valid.
#pragma once

#include <napi.h>

#include <concepts>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <tuple>

namespace addon {

/** Selects the overload of `read` for a parameter of this type. Each addon may add its own. */
template <typename T>
struct As {};

/**
 * One call from JavaScript. A function with a parameter `Call&` can make further checks, and read
 * further arguments. After the first failed check, a JavaScript exception is pending, `good()` is
 * false, and the result of the function is ignored.
 */
class Call {
 public:
  explicit Call(const Napi::CallbackInfo& info) : info(info) {}

  Napi::Env env() const { return info.Env(); }
  bool good() const { return good_; }
  bool hasMore() const { return good_ && next_ < info.Length(); }

  Napi::Value nextValue() { return info[next_++]; }
  /** The result must not be used unless `good()` holds afterwards. */
  template <typename T>
  T next() {
    return read(*this, As<T>());
  }

  /** Throws unless `condition` holds or an exception is already pending. Returns `good()`. */
  template <typename Error = Napi::RangeError>
  bool require(bool condition, const char* message) {
    if (condition || !good_) return good_;
    good_ = false;
    Error::New(env(), message).ThrowAsJavaScriptException();
    return false;
  }

  const Napi::CallbackInfo& info;

 private:
  size_t next_ = 0;
  bool good_ = true;
};

inline std::reference_wrapper<Call> read(Call& call, As<Call>) { return call; }
inline Napi::Value read(Call& call, As<Napi::Value>) { return call.nextValue(); }

inline uint32_t read(Call& call, As<uint32_t>) {
  double value = 0;
  const bool isNumber = napi_get_value_double(call.env(), call.nextValue(), &value) == napi_ok;
  const bool fits =
      isNumber && value >= 0 && value <= UINT32_MAX && value == static_cast<uint32_t>(value);
  call.require(fits, "a number from 0 to 4294967295 expected");
  return fits ? static_cast<uint32_t>(value) : 0;
}

/** Any number, truncated: the function checks the range. */
template <std::signed_integral Integer>
Integer read(Call& call, As<Integer>) {
  int64_t value = 0;
  const bool isNumber = napi_get_value_int64(call.env(), call.nextValue(), &value) == napi_ok;
  call.require<Napi::TypeError>(isNumber, "a number expected");
  return static_cast<Integer>(value);
}

inline std::string read(Call& call, As<std::string>) {
  const Napi::Value value = call.nextValue();
  if (!call.require<Napi::TypeError>(value.IsString(), "a string expected")) return {};
  return value.As<Napi::String>().Utf8Value();
}

/** The memory of a typed array, valid until JavaScript runs again. A fixed extent must match. */
template <typename Item, size_t extent>
std::span<Item, extent> read(Call& call, As<std::span<Item, extent>>) {
  static_assert(sizeof(Item) == 1 || sizeof(Item) == 4);
  const auto [expected, message] =
      sizeof(Item) == 1        ? std::pair(napi_uint8_array, "Uint8Array expected")
      : std::is_signed_v<Item> ? std::pair(napi_int32_array, "Int32Array expected")
                               : std::pair(napi_uint32_array, "Uint32Array expected");
  napi_typedarray_type type;
  size_t length = 0;
  void* data = nullptr;
  const napi_status status = napi_get_typedarray_info(call.env(), call.nextValue(), &type, &length,
                                                      &data, nullptr, nullptr);
  if (!call.require<Napi::TypeError>(status == napi_ok && type == expected, message)) length = 0;
  if (extent != std::dynamic_extent && length != extent) {
    call.require(false, (std::to_string(extent * sizeof(Item)) + " bytes expected").c_str());
    length = extent;
  }
  return std::span<Item, extent>(static_cast<Item*>(data), length);
}

/** The parameters of a function or method, as a tuple. Only for `decltype`. */
template <typename Result, typename... Parameters>
As<std::tuple<Parameters...>> parametersOf(Result (*)(Parameters...));
template <typename Result, typename Object, typename... Parameters>
As<std::tuple<Parameters...>> parametersOf(Result (Object::*)(Parameters...));
template <typename Result, typename Object, typename... Parameters>
As<std::tuple<Parameters...>> parametersOf(Result (Object::*)(Parameters...) const);

template <typename... Parameters>
auto read(Call& call, As<std::tuple<Parameters...>>) {
  // Braces: evaluated in this order.
  return std::tuple{read(call, As<std::remove_cvref_t<Parameters>>())...};
}

/** Calls a function, or a method of `object`, and converts its result. */
template <auto target, typename... Object>
Napi::Value invoke(const Napi::CallbackInfo& info, Object&... object) {
  Call call(info);
  const auto arguments = read(call, decltype(parametersOf(target))());
  if (!call.good()) return {};
  const auto run = [&](auto&... each) { return std::invoke(target, object..., each...); };
  if constexpr (std::is_void_v<decltype(std::apply(run, arguments))>) {
    std::apply(run, arguments);
    return {};
  } else {
    const auto result = std::apply(run, arguments);
    return call.good() ? Napi::Value::From(call.env(), result) : Napi::Value();
  }
}

template <auto target>
void setFunction(Napi::Object object, const char* name) {
  object.Set(name, Napi::Function::New<invoke<target>>(object.Env(), name));
}

/**
 * A JavaScript class whose objects own a `T`. `T::create` gets the arguments of the constructor,
 * and returns null only if it has thrown. The garbage collector is told the `bytes()` of a `T` that
 * has this method.
 */
template <typename T>
class Class final : public Napi::ObjectWrap<Class<T>> {
 public:
  template <auto target>
  static auto method(const char* name) {
    return Class::template InstanceMethod<&Class::callMethod<target>>(name);
  }
  template <auto target>
  static auto getter(const char* name) {
    return Class::template InstanceAccessor<&Class::callMethod<target>>(name);
  }

  explicit Class(const Napi::CallbackInfo& info) : Class::ObjectWrap(info) {
    Call call(info);
    const auto arguments = read(call, decltype(parametersOf(&T::create))());
    if (call.good()) object_ = std::apply(&T::create, arguments);
    reportMemory(info.Env(), 1);
  }
  void Finalize(Napi::Env env) override { reportMemory(env, -1); }

 private:
  template <auto target>
  Napi::Value callMethod(const Napi::CallbackInfo& info) {
    return invoke<target>(info, *object_);
  }

  void reportMemory(Napi::Env env, int64_t sign) {
    if constexpr (requires { object_->bytes(); }) {
      if (object_) Napi::MemoryManagement::AdjustExternalMemory(env, sign * object_->bytes());
    }
  }

  std::unique_ptr<T> object_;
};

}  // namespace addon
