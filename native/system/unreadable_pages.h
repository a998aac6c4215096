// LevelDB maps its tables into memory. If the disk cannot read a page, or the file has become
// shorter, the kernel sends SIGBUS to the reading thread, which would end the process.
#pragma once

namespace bulk {

/// From now on, such a page of a table reads as zeros: the ledger detects that as damage. SIGBUS in
/// other memory ends the process as before.
void readUnreadablePagesAsZeros();

}  // namespace bulk
