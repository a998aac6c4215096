// Errors are returned as values: a code with a stable name, and a message.
#pragma once

#include <cerrno>
#include <concepts>
#include <cstdint>
#include <cstring>
#include <string>
#include <utility>
#include <variant>

namespace rdma {

/** JavaScript receives these as the names of `nameOf`, which are in the same order. */
enum class Code : uint8_t {
  ok,
  badArgument,   // rejected before anything was sent
  accessDenied,  // key, bounds or rights
  noSlot,        // the send queue is full, or a read is in progress
  tooLong,
  peerGone,
  inUse,       // another process listens at this address
  nicRemoved,  // with all its connections
  system,
};

constexpr const char* nameOf(Code code) {
  constexpr const char* names[] = {
      "RDMA_OK",        "RDMA_BAD_ARGUMENT", "RDMA_ACCESS_DENIED", "RDMA_NO_SLOT", "RDMA_TOO_LONG",
      "RDMA_PEER_GONE", "RDMA_IN_USE",       "RDMA_CARD_GONE",     "RDMA_SYSTEM"};
  static_assert(std::size(names) == static_cast<size_t>(Code::system) + 1);
  return names[static_cast<size_t>(code)];
}

struct Failure {
  Code code;
  std::string message;
};

/** Describes the system call that just failed, by errno. */
inline Failure systemFailure(const std::string& action) {
  return {Code::system, "cannot " + action + ": " + std::strerror(errno)};
}

template <typename T>
class [[nodiscard]] Result {
 public:
  Result(std::convertible_to<T> auto value) : state_(T(std::move(value))) {}
  Result(Failure failure) : state_(std::move(failure)) {}

  explicit operator bool() const { return state_.index() == 0; }
  T& operator*() { return *std::get_if<0>(&state_); }
  T* operator->() { return std::get_if<0>(&state_); }
  const T* operator->() const { return std::get_if<0>(&state_); }
  const Failure& failure() const { return *std::get_if<1>(&state_); }

 private:
  std::variant<T, Failure> state_;
};

}  // namespace rdma
