// Verifies Ed25519 signatures of keys that have a table: R = S·B + k·(−A), compared as bytes, where
// k = SHA-512(R ‖ A ‖ message) modulo L. The caller applies the other rules of strict-ed25519.ts.
//
// libsodium and OpenSSL have no interface for such tables or for vectors, so the arithmetic is ours.
// It only verifies, and sees no secret. Each signature has an equation of its own, so its verdict
// depends neither on the others nor on the processor.
#pragma once

#include "ed25519_hash.h"
#include "ed25519_processors.h"

namespace bulk::ed25519 {

/// Collects signatures whose keys have tables of one size, and verifies them in groups. A group
/// shares one inversion, which is more than a third of the work for a single signature.
template <typename KeyTable>
class Verifier {
 public:
  Verifier(const LargeTable& base, Arithmetic arithmetic) : base_(base), arithmetic_(arithmetic) {}

  /// `verdict` gets 1 if the signature is valid, else 0, at the latest in `finish`.
  void add(const KeyTable& table, Bytes message, Bytes signature, uint8_t& verdict) {
    verdict = 0;
    if (signature.size() != 64 || signature[63] >= 0x20) return;
    copy(r_[count_].data(), signature.first(32));
    copy(s_[count_].data(), signature.last(32));
    Hash hash;
    for (const Bytes part : {signature.first(32), Bytes(table.key), message}) hash.update(part);
    k_[count_] = hash.finish();
    tables_[count_] = &table;
    verdicts_[count_] = &verdict;
    if (++count_ == groupSize) finish();
  }

  void finish() {
    if (count_ == 0) return;
    Point sums[groupSize];
    for (size_t done = 0; done < count_;) {
      switch (count_ - done < usedLanesMin ? Arithmetic::scalar : arithmetic_) {
        case Arithmetic::scalar: done += computeSums<OneSum>(done, sums); break;
        case Arithmetic::plain: done += computeSums<plain::Sums>(done, sums); break;
        case Arithmetic::avx2: done += computeSums<avx2::Sums>(done, sums); break;
        case Arithmetic::ifma: done += computeSums<ifma::Sums>(done, sums); break;
      }
    }
    Number inverses[groupSize];
    invertAll({sums, count_}, inverses);
    for (size_t i = 0; i < count_; i++) *verdicts_[i] = encodePoint(sums[i], inverses[i]) == r_[i];
    count_ = 0;
  }

 private:
  static constexpr size_t groupSize = 32;
  /// A processor that has not used its wide vectors for a while is slow with them at first.
  static constexpr size_t usedLanesMin = 4;

  /// Computes S·B + k·(−A) for the signatures from `first` on, and returns how many it has done.
  template <typename Sums>
  size_t computeSums(size_t first, Point* results) {
    const LargeTable* bases[Sums::width];
    for (size_t lane = 0; lane < Sums::width; lane++) {
      bases[lane] = &base_;
      const size_t i = first + lane;
      if (i < count_) continue;
      tables_[i] = tables_[first];  // a spare lane computes something harmless
      k_[i] = s_[i] = {};
    }
    Sums sums;
    addProducts(sums, tables_ + first, k_ + first);
    addProducts(sums, bases, s_ + first);
    for (size_t lane = 0; lane < Sums::width; lane++) results[first + lane] = sums.result(lane);
    return Sums::width;
  }

  const LargeTable& base_;
  const Arithmetic arithmetic_;
  size_t count_ = 0;
  const KeyTable* tables_[groupSize];
  Encoded r_[groupSize], s_[groupSize], k_[groupSize];
  uint8_t* verdicts_[groupSize];
};

/// False if `key` is not a point. The table of the base point is that of its negative as a key.
template <typename Table>
bool fillKeyTable(Table& table, const Encoded& key) {
  const std::optional<Point> point = decodePoint(key);
  if (!point) return false;
  table.key = key;
  fillTable(table, {(zero - point->x) * one, point->y, one, (zero - point->t) * one});
  return true;
}

}  // namespace bulk::ed25519
