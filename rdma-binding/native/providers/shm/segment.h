// Sealed anonymous memory that is shared with one peer. It can be neither shrunk nor grown, so that
// access never ends in SIGBUS, whatever the peer does.
#pragma once

#include "../../rdma/provider.h"

namespace rdma::shm {

/** A mapping of such memory, created by this side or by the peer. */
class Segment {
 public:
  /** Creates zeroed memory, which the peer may map with `rights` and no more. */
  static Result<Segment> create(size_t bytes, Rights rights);
  /** Maps memory that a peer sent. Fails unless it is sealed and has exactly this size. */
  static Result<Segment> adopt(Descriptor descriptor, size_t bytes, Rights rights);

  /** Replaces the shared memory by private zeroes, at the same addresses. */
  void detach();

  int descriptor() const { return descriptor_.get(); }
  std::byte* memory() const { return memory_.get(); }

 private:
  struct Unmap {
    size_t bytes;
    void operator()(std::byte* memory) const;
  };

  static Result<Segment> map(Descriptor descriptor, size_t bytes, int protection);

  Descriptor descriptor_;
  std::unique_ptr<std::byte, Unmap> memory_;
};

}  // namespace rdma::shm
