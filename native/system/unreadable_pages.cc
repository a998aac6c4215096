#include "unreadable_pages.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>

namespace bulk {
namespace {

constexpr uint32_t tableSuffix = '.' << 24 | 'l' << 16 | 'd' << 8 | 'b';

uintptr_t pageBytes;
struct sigaction previousAction;

/// Finds a mapped table in the lines of /proc/self/maps: "from-to rights … path".
class MapsParser {
 public:
  explicit MapsParser(uintptr_t address) : address_(address) {}

  /// Returns true at the end of a line about a table that contains the address.
  bool read(char next) {
    if (next == '\n') {
      const bool contains = address_ >= bounds_[0] && address_ < bounds_[1];
      const bool isFound = isTable_ && contains;
      *this = MapsParser(address_);
      return isFound;
    }
    recent_ = recent_ << 8 | static_cast<uint8_t>(next);
    isTable_ |= recent_ == tableSuffix;
    if (bound_ == 2) return false;
    if (next == '-' || next == ' ') {
      bound_ += 1;
    } else {
      bounds_[bound_] = bounds_[bound_] << 4 | (next <= '9' ? next - '0' : next - 'a' + 10);
    }
    return false;
  }

 private:
  uintptr_t address_;
  uintptr_t bounds_[2] = {};
  int bound_ = 0;
  uint32_t recent_ = 0;
  bool isTable_ = false;
};

/// Uses only functions that a signal handler may call.
bool isInTable(uintptr_t address) {
  const int maps = open("/proc/self/maps", O_RDONLY | O_CLOEXEC);
  if (maps < 0) return false;
  MapsParser parser(address);
  char text[1024];
  bool isFound = false;
  for (ssize_t count; !isFound && (count = read(maps, text, sizeof text)) > 0;) {
    for (ssize_t i = 0; i < count && !isFound; i++) isFound = parser.read(text[i]);
  }
  close(maps);
  return isFound;
}

void onBusError(int, siginfo_t* info, void*) {
  const int savedErrno = errno;
  const auto address = reinterpret_cast<uintptr_t>(info->si_addr);
  void* page = reinterpret_cast<void*>(address & ~(pageBytes - 1));
  constexpr int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED;
  const bool isReplaced = info->si_code == BUS_ADRERR && isInTable(address) &&
                          mmap(page, pageBytes, PROT_READ, flags, -1, 0) != MAP_FAILED;
  // The thread repeats its access, and this time the signal has its previous effect.
  if (!isReplaced) sigaction(SIGBUS, &previousAction, nullptr);
  errno = savedErrno;
}

bool install() {
  pageBytes = static_cast<uintptr_t>(sysconf(_SC_PAGESIZE));
  struct sigaction action = {};
  action.sa_sigaction = onBusError;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK;
  return sigaction(SIGBUS, &action, &previousAction) == 0;
}

}  // namespace

void readUnreadablePagesAsZeros() {
  // Once per process, although each thread loads the addon.
  [[maybe_unused]] static const bool isInstalled = install();
}

}  // namespace bulk
