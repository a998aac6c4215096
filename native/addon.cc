// The Node addon: the classes and functions that JavaScript can call. Each worker thread
// can load the addon: the only global state is a signal handler.
#include <vector>

#include "../rdma-binding/native/addon/binding.h"
#include "../rdma-binding/native/addon/sha256.h"
#include "bulk/assemble.h"
#include "system/cores.h"
#include "bulk/block_data.h"
#include "crypto/p256_tables_wrap.h"
#include "bulk/scanner.h"
#include "bulk/storage_wrap.h"
#include "bulk/tree_hashes.h"
#include "system/unreadable_pages.h"
#include "system/write_thread_wrap.h"
#ifdef __SIZEOF_INT128__
#include "crypto/ed25519_wrap.h"
#endif

namespace bulk {

using addon::Call;

/// `rowsMax`, then each column. That of the IDs may be empty.
Columns read(Call& call, addon::As<Columns>) {
  const size_t rowsMax = call.next<uint32_t>();
  const auto column = [&](auto array, size_t width) {
    call.require(array.size() / width >= rowsMax, "a column has fewer than rowsMax rows");
    return array.data();
  };
  const auto ids = [&](auto array) {
    return array.empty() ? nullptr : column(array, envelopeIdBytes);
  };
  using Words = std::span<uint32_t>;
  // Braces: evaluated in this order.
  return {.rowsMax = rowsMax,
          .code = column(call.next<std::span<uint8_t>>(), 1),
          .offset = column(call.next<Words>(), 1),
          .length = column(call.next<Words>(), 1),
          .envelopeId = ids(call.next<std::span<uint8_t>>()),
          .writer = column(call.next<std::span<int32_t>>(), 1),
          .payloadOffset = column(call.next<Words>(), 1),
          .payloadLength = column(call.next<Words>(), 1),
          .signatureOffset = column(call.next<Words>(), 1),
          .signatureLength = column(call.next<Words>(), 1)};
}

namespace {

struct ScannerWrap : Scanner {
  using Scanner::Scanner;

  static Napi::Function define(Napi::Env env) {
    using Class = addon::Class<ScannerWrap>;
    return Class::DefineClass(env, "Scanner",
                              {Class::method<&Scanner::addWriter>("addWriter"),
                               Class::method<&Scanner::scanList>("scanList"),
                               Class::method<&Scanner::scanBatch>("scanBatch")});
  }

  static std::unique_ptr<ScannerWrap> create(Bytes channel, uint32_t bytesMax, uint32_t anyone) {
    return std::make_unique<ScannerWrap>(std::string(text(channel)), bytesMax, anyone != 0);
  }
};

/// Three arguments (envelope IDs, first row, number of rows) as one view.
struct Rows {
  Bytes envelopeIds;
};

Rows read(Call& call, addon::As<Rows>) {
  const Bytes envelopeIds = call.next<Bytes>();
  const size_t from = call.next<uint32_t>();
  const size_t count = call.next<uint32_t>();
  const bool isInside = from + count <= envelopeIds.size() / envelopeIdBytes;
  if (!call.require(isInside, "the rows are outside the envelope IDs")) return {};
  return {envelopeIds.subspan(from * envelopeIdBytes, count * envelopeIdBytes)};
}

struct TableWrap : EnvelopeIdTable {
  static Napi::Function define(Napi::Env env) {
    using Class = addon::Class<TableWrap>;
    return Class::DefineClass(env, "EnvelopeIdTable",
                              {Class::getter<&TableWrap::size>("size"),
                               Class::getter<&TableWrap::capacity>("capacity"),
                               Class::method<&TableWrap::has>("has"),
                               Class::method<&TableWrap::find>("find"),
                               Class::method<&TableWrap::add>("add"),
                               Class::method<&TableWrap::remove>("remove"),
                               Class::method<&TableWrap::assemble>("assemble")});
  }

  static std::unique_ptr<TableWrap> create(Call& call, uint32_t capacity) {
    const bool isInRange = capacity >= 1 && capacity <= capacityMax;
    if (!call.require(isInRange, "capacity must be from 1 to 2^30")) return nullptr;
    auto wrap = std::make_unique<TableWrap>();
    if (!call.require(wrap->open(capacity), "no memory for a table of this capacity")) return {};
    return wrap;
  }

  uint32_t has(Call& call, Rows rows, std::span<uint8_t> found) const {
    const size_t count = rows.envelopeIds.size() / envelopeIdBytes;
    if (!call.require(found.size() >= count, "`found` is too short")) return 0;
    return EnvelopeIdTable::has(rows.envelopeIds, found.data());
  }

  Napi::Value find(Call& call, Digest envelopeId) const {
    const Place* place = EnvelopeIdTable::find(envelopeId.data());
    if (place == nullptr) return call.env().Undefined();
    Napi::Object found = Napi::Object::New(call.env());
    found.Set("high", place->high);
    found.Set("low", place->low);
    return found;
  }

  uint32_t add(Call& call, Rows rows, uint32_t high, uint32_t low) {
    uint32_t added = 0;
    call.require(EnvelopeIdTable::add(rows.envelopeIds, {high, low}, &added), tableFull);
    return added;
  }

  void remove(Rows rows) { EnvelopeIdTable::remove(rows.envelopeIds); }

  /// Further arguments: the four fields of each batch. `sizes` gets the number of envelopes and of
  /// bytes in the block.
  void assemble(Call& call, uint32_t block, std::span<uint8_t> data, std::span<uint8_t> envelopeIds,
                Digest dataHash, std::span<uint32_t, 2> sizes) {
    std::vector<EncodedBatch> batches;
    size_t rows = 0;
    size_t bytes = 0;
    while (call.hasMore()) {
      // Braces: evaluated in this order.
      const EncodedBatch batch{call.next<Bytes>(), call.next<Bytes>(), call.next<Bytes>(),
                               call.next<Bytes>()};
      call.require(batch.isConsistent(), "the lengths in a batch are inconsistent");
      batches.push_back(batch);
      rows += batch.count();
      bytes += batch.envelopes.size() + batch.count() * framingBytesMax;
    }
    call.require(data.size() >= bytes, "`allocate` returned less memory than requested");
    call.require(envelopeIds.size() >= rows * envelopeIdBytes, "no room for envelope IDs");
    call.require(bytes <= UINT32_MAX, "the batches exceed 4 GiB");
    if (!call.good()) return;
    AssembledBlock assembled{data.data(), envelopeIds.data(), dataHash.data()};
    if (!call.require(bulk::assemble(batches, *this, block, assembled), tableFull)) return;
    sizes[0] = assembled.count;
    sizes[1] = static_cast<uint32_t>(assembled.bytes);
  }

  static constexpr const char* tableFull = "the envelope ID table is full";
};

/// Returns the number of bytes that were copied.
size_t gather(Call& call, Bytes bytes, std::span<uint32_t> offsets, std::span<uint32_t> lengths,
              std::span<uint8_t> into) {
  call.require(offsets.size() == lengths.size(), "one length for each offset expected");
  size_t at = 0;
  for (size_t row = 0; call.good() && row < offsets.size(); row++) {
    const size_t offset = offsets[row];
    const size_t length = lengths[row];
    call.require(offset + length <= bytes.size(), "a part is outside of the bytes");
    call.require(length <= into.size() - at, "no room for the parts");
    if (!call.good() || length == 0) continue;
    std::memmove(&into[at], &bytes[offset], length);
    at += length;
  }
  return at;
}

/// Further arguments: the parts.
void sha256(Call& call, Digest digest) {
  addon::Sha256 sha256;
  while (call.hasMore()) sha256.update(call.next<Bytes>());
  if (call.good()) sha256.finish(digest.data());
}

/// True if all envelopes are canonical; then `into` has their IDs.
bool envelopeIds(Call& call, Bytes data, std::span<uint8_t> into) {
  const int64_t count = countEnvelopes(data);
  const bool fits = count >= 0 && into.size() == static_cast<size_t>(count) * envelopeIdBytes;
  if (!call.require(fits, "32 bytes for each envelope expected")) return false;
  return readEnvelopeIds(data, into.data());
}

Napi::Object start(Napi::Env env, Napi::Object exports) {
  readUnreadablePagesAsZeros();
  if (!addon::Sha256::available()) {
    Napi::Error::New(env, "this Node does not export SHA-256").ThrowAsJavaScriptException();
    return exports;
  }
  exports.Set("Scanner", ScannerWrap::define(env));
  exports.Set("EnvelopeIdTable", TableWrap::define(env));
  if (openssl::available()) exports.Set("P256Tables", P256TablesWrap::define(env));
#ifdef __SIZEOF_INT128__
  if (ed25519::Hash::available()) exports.Set("ed25519Tables", ed25519::define(env));
#endif
  exports.Set("WriteThread", WriteThreadWrap::define(env));
  exports.Set("cores", cores::define(env));
  exports.Set("storage", storage::define(env));
  exports.Set("tree", tree::define(env));
  addon::setFunction<gather>(exports, "gather");
  addon::setFunction<sha256>(exports, "sha256");
  addon::setFunction<hashData>(exports, "dataHash");
  addon::setFunction<countEnvelopes>(exports, "envelopeCount");
  addon::setFunction<envelopeIds>(exports, "envelopeIds");
  return exports;
}

NODE_API_MODULE(native, start)

}  // namespace
}  // namespace bulk
