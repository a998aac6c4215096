// The Node addon: classes and functions that only native.ts calls. All calls are
// synchronous. Each worker thread can load the addon: the only global state is that of the allocator
// and a signal handler.
#include <optional>
#include <vector>
#ifdef __GLIBC__
#include <malloc.h>
#endif

#include "arguments.h"
#include "assemble.h"
#include "block_data.h"
#include "p256_tables_wrap.h"
#include "scanner.h"
#include "sha256.h"
#include "storage_wrap.h"
#include "unreadable_pages.h"
#include "write_thread_wrap.h"
#ifdef __SIZEOF_INT128__
#include "ed25519_wrap.h"
#endif

namespace bulk {
namespace {

Napi::Value number(const Napi::CallbackInfo& info, int64_t value) {
  return Napi::Number::New(info.Env(), static_cast<double>(value));
}

class ScannerWrap : public Napi::ObjectWrap<ScannerWrap> {
 public:
  static Napi::Function define(Napi::Env env) {
    return DefineClass(env, "Scanner",
                       {InstanceMethod<&ScannerWrap::addWriter>("addWriter"),
                        InstanceMethod<&ScannerWrap::scanList>("scanList"),
                        InstanceMethod<&ScannerWrap::scanBatch>("scanBatch")});
  }

  /// (channel, envelopeBytesMax, anyone: 0 or 1)
  explicit ScannerWrap(const Napi::CallbackInfo& info) : ObjectWrap(info) {
    Arguments arguments(info);
    const std::string channel(text(arguments.bytes()));
    const uint32_t envelopeBytesMax = arguments.number();
    const bool anyone = arguments.number() != 0;
    if (arguments.good()) scanner_.emplace(channel, envelopeBytesMax, anyone);
  }

 private:
  void addWriter(const Napi::CallbackInfo& info) {
    Arguments arguments(info);
    const Bytes writer = arguments.bytes();
    if (arguments.good()) scanner_->addWriter(text(writer));
  }

  /// (list, rowsMax, ...columns) → rows or −1
  Napi::Value scanList(const Napi::CallbackInfo& info) {
    Arguments arguments(info);
    const Bytes list = arguments.bytes();
    const Columns into = columns(arguments);
    if (!arguments.good()) return {};
    return number(info, scanner_->scanList(list, into));
  }

  /// (lengths, envelopes, rowsMax, ...columns) → rows or −1
  Napi::Value scanBatch(const Napi::CallbackInfo& info) {
    Arguments arguments(info);
    const Bytes lengths = arguments.bytes();
    const Bytes envelopes = arguments.bytes();
    const Columns into = columns(arguments);
    if (!arguments.good()) return {};
    return number(info, scanner_->scanBatch(lengths, envelopes, into));
  }

  static Columns columns(Arguments& arguments) {
    const size_t rowsMax = arguments.number();
    const auto column = [&](auto array, size_t width) {
      arguments.require(array.size() / width >= rowsMax, "a column has fewer than rowsMax rows");
      return array.data();
    };
    // Braces: evaluated in this order.
    return {rowsMax,
            column(arguments.bytes(), 1),               // code
            column(arguments.words(), 1),               // offset
            column(arguments.words(), 1),               // length
            column(arguments.bytes(), envelopeIdBytes),   // envelopeId
            column(arguments.integers(), 1),            // writer
            column(arguments.words(), 1),               // payloadOffset
            column(arguments.words(), 1),               // payloadLength
            column(arguments.words(), 1),               // signatureOffset
            column(arguments.words(), 1)};              // signatureLength
  }

  std::optional<Scanner> scanner_;
};

class TableWrap : public Napi::ObjectWrap<TableWrap> {
 public:
  static Napi::Function define(Napi::Env env) {
    return DefineClass(env, "EnvelopeIdTable",
                       {InstanceAccessor<&TableWrap::size>("size"),
                        InstanceAccessor<&TableWrap::capacity>("capacity"),
                        InstanceMethod<&TableWrap::has>("has"),
                        InstanceMethod<&TableWrap::find>("find"),
                        InstanceMethod<&TableWrap::add>("add"),
                        InstanceMethod<&TableWrap::remove>("remove"),
                        InstanceMethod<&TableWrap::assemble>("assemble")});
  }

  /// (capacity)
  explicit TableWrap(const Napi::CallbackInfo& info) : ObjectWrap(info) {
    Arguments arguments(info);
    const uint32_t capacity = arguments.number();
    arguments.require(capacity >= 1 && capacity <= EnvelopeIdTable::capacityMax,
                      "capacity must be from 1 to 16777216");
    if (!arguments.good()) return;
    table_ = EnvelopeIdTable::create(capacity);
    arguments.require(table_ != nullptr, "no memory for a table of this capacity");
    if (table_) adjustMemory(info.Env(), static_cast<int64_t>(table_->bytes()));
  }

  void Finalize(Napi::Env env) override {
    if (table_) adjustMemory(env, -static_cast<int64_t>(table_->bytes()));
  }

 private:
  static void adjustMemory(Napi::Env env, int64_t bytes) {
    Napi::MemoryManagement::AdjustExternalMemory(env, bytes);
  }

  Napi::Value size(const Napi::CallbackInfo& info) {
    return number(info, table_->size());
  }
  Napi::Value capacity(const Napi::CallbackInfo& info) {
    return number(info, table_->capacity());
  }

  Napi::Value has(const Napi::CallbackInfo& info) {
    Arguments arguments(info);
    const Bytes rows = arguments.rows();
    const std::span<uint8_t> found = arguments.bytes();
    arguments.require(found.size() >= rows.size() / envelopeIdBytes, "`found` is too short");
    if (!arguments.good()) return {};
    return number(info, table_->has(rows, found.data()));
  }

  Napi::Value find(const Napi::CallbackInfo& info) {
    Arguments arguments(info);
    const Bytes envelopeId = arguments.bytes();
    arguments.require(envelopeId.size() == envelopeIdBytes, "an envelope ID has 32 bytes");
    if (!arguments.good()) return {};
    const Place* place = table_->find(envelopeId.data());
    if (place == nullptr) return info.Env().Undefined();
    Napi::Object found = Napi::Object::New(info.Env());
    found.Set("high", place->high);
    found.Set("low", place->low);
    return found;
  }

  Napi::Value add(const Napi::CallbackInfo& info) {
    Arguments arguments(info);
    const Bytes rows = arguments.rows();
    const uint32_t high = arguments.number();
    const uint32_t low = arguments.number();
    if (!arguments.good()) return {};
    uint32_t added = 0;
    arguments.require(table_->add(rows, {high, low}, &added), tableFull);
    return arguments.good() ? number(info, added) : Napi::Value();
  }

  void remove(const Napi::CallbackInfo& info) {
    Arguments arguments(info);
    const Bytes rows = arguments.rows();
    if (arguments.good()) table_->remove(rows);
  }

  /// (block, data, envelopeIds, dataHash, then for each batch: lengths, envelopes, envelopeIds,
  /// envelopesHash) → { count, bytes }
  Napi::Value assemble(const Napi::CallbackInfo& info) {
    Arguments arguments(info);
    const uint32_t block = arguments.number();
    const std::span<uint8_t> data = arguments.bytes();
    const std::span<uint8_t> envelopeIds = arguments.bytes();
    const std::span<uint8_t> dataHash = arguments.bytes();
    std::vector<EncodedBatch> batches;
    size_t rows = 0;
    size_t bytes = 0;
    while (arguments.hasMore()) {
      // Braces: evaluated in this order.
      const EncodedBatch batch{arguments.bytes(), arguments.bytes(), arguments.bytes(),
                               arguments.bytes()};
      arguments.require(batch.isConsistent(), "the lengths in a batch are inconsistent");
      batches.push_back(batch);
      rows += batch.count();
      bytes += batch.envelopes.size() + batch.count() * framingBytesMax;
    }
    arguments.require(data.size() >= bytes, "`allocate` returned less memory than requested");
    arguments.require(envelopeIds.size() >= rows * envelopeIdBytes &&
                          dataHash.size() >= envelopeIdBytes,
                      "no room for envelope IDs or hash");
    if (!arguments.good()) return {};
    AssembledBlock assembled{data.data(), envelopeIds.data(), dataHash.data()};
    arguments.require(bulk::assemble(batches, *table_, block, assembled), tableFull);
    if (!arguments.good()) return {};
    Napi::Object result = Napi::Object::New(info.Env());
    result.Set("count", assembled.count);
    result.Set("bytes", static_cast<double>(assembled.bytes));
    return result;
  }

  static constexpr const char* tableFull = "the envelope ID table is full";
  std::unique_ptr<EnvelopeIdTable> table_;
};

/// (bytes, offsets, lengths, into) → the number of bytes that were copied
Napi::Value gather(const Napi::CallbackInfo& info) {
  Arguments arguments(info);
  const Bytes bytes = arguments.bytes();
  const std::span<uint32_t> offsets = arguments.words();
  const std::span<uint32_t> lengths = arguments.words();
  const std::span<uint8_t> into = arguments.bytes();
  arguments.require(offsets.size() == lengths.size(), "one length for each offset expected");
  size_t at = 0;
  for (size_t row = 0; arguments.good() && row < offsets.size(); row++) {
    const size_t offset = offsets[row];
    const size_t length = lengths[row];
    arguments.require(offset + length <= bytes.size(), "a part is outside of the bytes");
    arguments.require(length <= into.size() - at, "no room for the parts");
    if (arguments.good() && length > 0) std::memmove(&into[at], &bytes[offset], length);
    at += length;
  }
  return arguments.good() ? number(info, static_cast<int64_t>(at)) : Napi::Value();
}

/// (digest, ...parts): writes 32 bytes into `digest`.
void sha256(const Napi::CallbackInfo& info) {
  Arguments arguments(info);
  const std::span<uint8_t> digest = arguments.bytes();
  arguments.require(digest.size() == envelopeIdBytes, "a digest has 32 bytes");
  Sha256 sha256;
  while (arguments.hasMore()) sha256.update(arguments.bytes());
  if (arguments.good()) sha256.finish(digest.data());
}

/// (data, digest) → true if `data` is common.BlockData; then `digest` is the hash of its envelopes.
Napi::Value dataHash(const Napi::CallbackInfo& info) {
  Arguments arguments(info);
  const Bytes data = arguments.bytes();
  const std::span<uint8_t> digest = arguments.bytes();
  arguments.require(digest.size() == envelopeIdBytes, "a digest has 32 bytes");
  if (!arguments.good()) return {};
  return Napi::Boolean::New(info.Env(), hashData(data, digest.data()));
}

/// (data) → the number of envelopes in common.BlockData; −1 if `data` is malformed.
Napi::Value envelopeCount(const Napi::CallbackInfo& info) {
  Arguments arguments(info);
  const Bytes data = arguments.bytes();
  if (!arguments.good()) return {};
  return number(info, countEnvelopes(data));
}

/// (data, envelopeIds) → true if all envelopes are canonical; then `envelopeIds` has their IDs.
Napi::Value envelopeIds(const Napi::CallbackInfo& info) {
  Arguments arguments(info);
  const Bytes data = arguments.bytes();
  const std::span<uint8_t> into = arguments.bytes();
  const int64_t count = countEnvelopes(data);
  arguments.require(count >= 0 && into.size() == static_cast<size_t>(count) * envelopeIdBytes,
                    "32 bytes for each envelope expected");
  if (!arguments.good()) return {};
  return Napi::Boolean::New(info.Env(), readEnvelopeIds(data, into.data()));
}

/// Keeps freed memory in the process, up to a limit, instead of returning it to the system. Blocks
/// and batches allocate megabytes at a time, and a page fault on fresh memory takes ten times as
/// long as writing to the page. The limit holds for the free end of each thread's heap: that of V8's
/// compiler would otherwise keep 30 MiB.
void keepPages() {
#ifdef __GLIBC__
  mallopt(M_MMAP_THRESHOLD, 32 << 20);
  mallopt(M_TRIM_THRESHOLD, 8 << 20);
#endif
}

Napi::Object start(Napi::Env env, Napi::Object exports) {
  keepPages();
  readUnreadablePagesAsZeros();
  if (!Sha256::available()) {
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
  exports.Set("storage", storage::define(env));
  exports.Set("gather", Napi::Function::New<gather>(env, "gather"));
  exports.Set("sha256", Napi::Function::New<sha256>(env, "sha256"));
  exports.Set("dataHash", Napi::Function::New<dataHash>(env, "dataHash"));
  exports.Set("envelopeCount", Napi::Function::New<envelopeCount>(env, "envelopeCount"));
  exports.Set("envelopeIds", Napi::Function::New<envelopeIds>(env, "envelopeIds"));
  return exports;
}

NODE_API_MODULE(bulk, start)

}  // namespace
}  // namespace bulk
