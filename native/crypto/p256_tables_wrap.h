// The class `P256Tables` of the addon: tables of public keys in numbered slots. They are made in
// libuv's thread pool, because that takes 35 ms.
#pragma once

#include <atomic>
#include <vector>

#include "../../rdma-binding/native/addon/binding.h"
#include "p256_verifier.h"

namespace bulk {

class P256TablesWrap {
 public:
  static Napi::Function define(Napi::Env env) {
    using Class = addon::Class<P256TablesWrap>;
    return Class::DefineClass(env, "P256Tables",
                              {Class::method<&P256TablesWrap::make>("make"),
                               Class::method<&P256TablesWrap::isReady>("isReady"),
                               Class::method<&P256TablesWrap::verify>("verify")});
  }

  static std::unique_ptr<P256TablesWrap> create(addon::Call& call, uint32_t count) {
    call.require(count >= 1 && count <= slotsMax, "the number of tables must be from 1 to 1024");
    if (!call.good()) return nullptr;
    auto tables = std::make_unique<P256TablesWrap>();
    tables->slots_.resize(count);
    call.require(tables->verifier_ != nullptr, "no memory for verifying signatures");
    return tables;
  }

 private:
  static constexpr uint32_t slotsMax = 1024;

  /// A thread of the pool writes `table`, then sets `isDone`.
  struct Slot {
    P256PublicKey publicKey;
    std::optional<P256Table> table;
    std::atomic<bool> isDone = false;

    const P256Table* ready() const {
      return isDone.load(std::memory_order_acquire) && table ? &*table : nullptr;
    }
  };

  /// Deletes itself. Owns the slot too, because the object of the addon may end earlier.
  class Maker : public Napi::AsyncWorker {
   public:
    Maker(Napi::Env env, std::shared_ptr<Slot> slot) : AsyncWorker(env), slot_(std::move(slot)) {}
    void Execute() override {
      slot_->table = P256Table::create(slot_->publicKey);
      slot_->isDone.store(true, std::memory_order_release);
    }

   private:
    std::shared_ptr<Slot> slot_;
  };

  /// False if the table of another key is being made. Else the slot is empty until its table is
  /// ready.
  bool make(addon::Call& call, uint32_t slot, std::span<uint8_t, sizeof(P256PublicKey)> publicKey) {
    if (!call.require(slot < slots_.size(), "there is no such slot")) return false;
    if (newest_ && !newest_->isDone.load(std::memory_order_acquire)) return false;
    newest_ = std::make_shared<Slot>();
    copy(newest_->publicKey.data(), publicKey);
    slots_[slot] = newest_;
    (new Maker(call.env(), newest_))->Queue();
    return true;
  }

  bool isReady(addon::Call& call, uint32_t slot) const {
    return call.require(slot < slots_.size(), "there is no such slot") && tableIn(slot) != nullptr;
  }

  /// False if there is no memory.
  bool verify(addon::Call& call, uint32_t count, std::span<const uint32_t> slots, Bytes digests,
              Bytes compacts, std::span<uint8_t> validity) {
    const bool hasRows = slots.size() >= count && digests.size() / 32 >= count &&
                         compacts.size() / 64 >= count && validity.size() >= count;
    if (!call.require(hasRows, "a column has fewer than `count` rows")) return false;
    signatures_.clear();
    for (size_t row = 0; row < count; ++row) {
      const P256Table* table = slots[row] < slots_.size() ? tableIn(slots[row]) : nullptr;
      if (!call.require(table != nullptr, "a slot has no table")) return false;
      signatures_.push_back({table, digests.data() + 32 * row, compacts.data() + 64 * row});
    }
    return verifier_->verify(signatures_, validity.data());
  }

  const P256Table* tableIn(size_t index) const {
    return slots_[index] ? slots_[index]->ready() : nullptr;
  }

  std::unique_ptr<P256Verifier> verifier_ = P256Verifier::create();
  std::vector<std::shared_ptr<Slot>> slots_;
  std::shared_ptr<Slot> newest_;
  std::vector<P256Signature> signatures_;
};

}  // namespace bulk
