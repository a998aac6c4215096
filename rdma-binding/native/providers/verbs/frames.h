// Frames: what two endpoints send to each other's receive buffers (slots), beside the one-sided
// writes of their NICs. All integers are little-endian.
#pragma once

#include "../../rdma/mirror.h"

namespace rdma::verbs {

struct Frame {
  enum Kind : uint64_t {
    credit,  // only returns slots, by `consumed`
    message,
    region,  // a `RegionBody`
    marks,   // a `MarksBody`
  };

  uint64_t kind;
  uint64_t consumed;  // frames that the sender has received, in total: their slots are free again
  std::byte body[messageBytesMax];
};
constexpr size_t frameHeaderBytes = offsetof(Frame, body);

/** Offers a region of the sender. */
struct RegionBody {
  RegionToken token;
  uint64_t rkey;  // its key at the sender's NIC
};

/** Sets the marks of a region of the receiver. All writes that they cover have arrived. */
struct MarksBody {
  uint64_t key;
  Marks marks;
};

}  // namespace rdma::verbs
