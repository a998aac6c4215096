// CRC-32 as in zlib, with the processor's carry-less multiplication. Node's zlib does not use it, and
// takes ten times as long.
#pragma once

#include "../bytes.h"

namespace bulk {

/// True if this processor has the instructions.
bool hasFastCrc32();

/// Continues the checksum `crc`, which is 0 at first. Call only if `hasFastCrc32`.
uint32_t crc32(Bytes bytes, uint32_t crc);

}  // namespace bulk
