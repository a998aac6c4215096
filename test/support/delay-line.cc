// `delay-line MS A B` creates the network devices A and B, and passes each packet from one to the
// other after MS milliseconds. Many kernels lack `tc netem`, which does the same.
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <string>

using Clock = std::chrono::steady_clock;

struct Packet {
  Clock::time_point due;
  int to;
  std::string bytes;
};

int openDevice(const char* name) {
  ifreq request{};
  request.ifr_flags = IFF_TAP | IFF_NO_PI;
  std::snprintf(request.ifr_name, IFNAMSIZ, "%s", name);
  const int device = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (device >= 0 && ioctl(device, TUNSETIFF, &request) == 0) return device;
  std::perror(name);
  std::exit(1);
}

int main(int, char** arguments) {
  const std::chrono::milliseconds delay(std::atoi(arguments[1]));
  pollfd devices[] = {{openDevice(arguments[2]), POLLIN, 0}, {openDevice(arguments[3]), POLLIN, 0}};
  std::puts("ready");
  std::fflush(stdout);
  char buffer[2048];
  for (std::deque<Packet> packets;;) {
    // While packets wait, it looks once in a millisecond, which costs less than a wake-up for each.
    poll(devices, packets.empty() ? 2 : 0, packets.empty() ? -1 : 1);
    const Clock::time_point now = Clock::now();
    for (const int from : {0, 1}) {
      for (ssize_t size; (size = read(devices[from].fd, buffer, sizeof buffer)) > 0;)
        packets.push_back({now + delay, devices[1 - from].fd, std::string(buffer, size)});
    }
    for (; !packets.empty() && packets.front().due <= now; packets.pop_front()) {
      const auto& [due, to, bytes] = packets.front();
      if (write(to, bytes.data(), bytes.size()) < 0) continue;  // the device is down
    }
  }
}
