// The hashing for the Merkle tree of a channel's log: `TreeHasher` in proofs/log/tree-hasher.ts. Each
// function copies its arguments, hashes them on Node's pool of threads, and returns a promise of bytes.
#pragma once

#include <functional>
#include <vector>

#include "../../rdma-binding/native/addon/binding.h"
#include "../../rdma-binding/native/addon/sha256.h"
#include "block_data.h"

namespace bulk::tree {

using addon::Call;
using Buffer = std::vector<uint8_t>;

/// The layout of proofs/entry.ts.
constexpr size_t entryBytes = 52, indexAt = 8, envelopeHashAt = 20;
constexpr size_t numberWordsAt[] = {0, 4, 12, 16};
constexpr size_t hashBytes = 32, tileWidth = 256;

/// Calls `compute` on another thread. This uses the C interface and ignores its errors, because the C++
/// wrapper ends the process if the thread of the caller is terminated meanwhile.
inline Napi::Value computeInPool(Napi::Env env, std::function<Buffer()> compute) {
  struct Job {
    std::function<Buffer()> compute;
    Buffer result = {};
    napi_deferred deferred = nullptr;
    napi_async_work work = nullptr;
  };
  const auto execute = [](napi_env, void* data) {
    Job& job = *static_cast<Job*>(data);
    job.result = job.compute();
  };
  const auto complete = [](napi_env env, napi_status, void* data) {
    const std::unique_ptr<Job> job(static_cast<Job*>(data));
    napi_value bytes;
    if (napi_create_buffer_copy(env, job->result.size(), job->result.data(), nullptr, &bytes) == napi_ok)
      napi_resolve_deferred(env, job->deferred, bytes);
    napi_delete_async_work(env, job->work);
  };
  auto job = std::make_unique<Job>(Job{std::move(compute)});
  napi_value promise, name;
  const bool isQueued =
      napi_create_promise(env, &job->deferred, &promise) == napi_ok &&
      napi_create_string_utf8(env, "tree", NAPI_AUTO_LENGTH, &name) == napi_ok &&
      napi_create_async_work(env, nullptr, name, execute, complete, job.get(), &job->work) == napi_ok &&
      napi_queue_async_work(env, job->work) == napi_ok;
  if (!isQueued) return {};
  job.release();  // `complete` deletes it.
  return {env, promise};
}

inline void writeBigEndian(uint8_t* at, uint32_t word) {
  for (size_t byte = 0; byte < 4; byte++) at[byte] = word >> (24 - 8 * byte);
}

/// `numbers` has four words for each block: its number and its time. Further arguments: the
/// common.BlockData of each.
inline Napi::Value makeEntries(Call& call, std::span<uint32_t> numbers) {
  struct Block {
    std::array<uint8_t, entryBytes> entry;
    Buffer data;
  };
  std::vector<Block> blocks;
  size_t count = 0;
  for (; numbers.size() >= 4; numbers = numbers.subspan(4)) {
    const Bytes data = call.next<Bytes>();
    const int64_t envelopes = countEnvelopes(data);
    if (!call.require(envelopes >= 0, "common.BlockData expected")) return {};
    count += envelopes;
    blocks.push_back({{}, Buffer(data.begin(), data.end())});
    for (size_t word = 0; word < 4; word++)
      writeBigEndian(&blocks.back().entry[numberWordsAt[word]], numbers[word]);
  }
  return computeInPool(call.env(), [blocks = std::move(blocks), count] {
    Buffer entries(count * entryBytes);
    uint8_t* at = entries.data();
    for (const Block& block : blocks) {
      uint32_t index = 0;
      forEachEnvelope(block.data, [&](Bytes envelope) {
        copy(at, block.entry);
        writeBigEndian(at + indexAt, index++);
        addon::Sha256().update(envelope).finish(at + envelopeHashAt);
        at += entryBytes;
        return true;
      });
    }
    return entries;
  });
}

/// Writes the root above these entries, whose number is a power of two (RFC 6962 §2.1).
inline void hashSubtree(Bytes entries, uint8_t* root) {
  uint8_t node[1 + 2 * hashBytes] = {entries.size() > entryBytes};
  if (entries.size() == entryBytes) {
    copy(node + 1, entries);
    addon::Sha256().update(Bytes(node, 1 + entryBytes)).finish(root);
    return;
  }
  hashSubtree(entries.first(entries.size() / 2), node + 1);
  hashSubtree(entries.last(entries.size() / 2), node + 1 + hashBytes);
  addon::Sha256().update(Bytes(node)).finish(root);
}

inline Napi::Value hashEntryTiles(Call& call, Bytes bytes) {
  static constexpr size_t tileBytes = tileWidth * entryBytes;
  if (!call.require(bytes.size() % tileBytes == 0, "full tiles expected")) return {};
  return computeInPool(call.env(), [tiles = Buffer(bytes.begin(), bytes.end())] {
    Buffer roots(tiles.size() / tileBytes * hashBytes);
    for (size_t tile = 0; tile < tiles.size() / tileBytes; tile++)
      hashSubtree(Bytes(tiles).subspan(tile * tileBytes, tileBytes), &roots[tile * hashBytes]);
    return roots;
  });
}

inline Napi::Object define(Napi::Env env) {
  Napi::Object exports = Napi::Object::New(env);
  addon::setFunction<makeEntries>(exports, "makeEntries");
  addon::setFunction<hashEntryTiles>(exports, "hashEntryTiles");
  return exports;
}

}  // namespace bulk::tree
