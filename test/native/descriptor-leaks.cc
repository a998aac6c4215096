// A peer sends more file descriptors than its packet may have. None of them may stay open.
#include <sys/socket.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>

#include "../../rdma-binding/native/providers/shm/endpoint.h"

using namespace rdma;

namespace {

long openDescriptors() {
  const std::filesystem::directory_iterator all("/proc/self/fd");
  return std::distance(begin(all), end(all));
}

/** Sends a wake-up, or an empty packet, with this many descriptors. */
void wake(int socket, int count, bool isEmpty) {
  alignas(cmsghdr) char control[CMSG_SPACE(4 * sizeof(int))]{};
  char kind = 'w';
  iovec part{&kind, isEmpty ? 0u : 1u};
  msghdr header{};
  header.msg_iov = &part;
  header.msg_iovlen = 1;
  header.msg_control = control;
  header.msg_controllen = CMSG_SPACE(count * sizeof(int));
  cmsghdr* rights = CMSG_FIRSTHDR(&header);
  rights->cmsg_level = SOL_SOCKET;
  rights->cmsg_type = SCM_RIGHTS;
  rights->cmsg_len = CMSG_LEN(count * sizeof(int));
  for (int i = 0; i < count; ++i) reinterpret_cast<int*>(CMSG_DATA(rights))[i] = STDERR_FILENO;
  ::sendmsg(socket, &header, 0);
}

}  // namespace

int main() {
  std::vector<std::byte> buffer(messageBytesMax);
  int failures = 0;
  for (int round = 0; round < 8; ++round) {
    const int count = 1 + round % 4;
    const bool isEmpty = round >= 4;
    int sockets[2];
    if (::socketpair(AF_UNIX, SOCK_SEQPACKET, 0, sockets) != 0) return 2;
    shm::ShmEndpoint endpoint{Descriptor(sockets[0])};
    if (!endpoint.grant(4096, Rights::write)) return 2;
    const long before = openDescriptors();
    wake(sockets[1], count, isEmpty);
    const auto expected = isEmpty ? Arrival::disconnected : Arrival::violation;
    const bool isRefused = endpoint.receive(buffer).kind == expected;
    const long leaked = openDescriptors() - before;
    std::printf("%d sent: %ld stay open%s\n", count, leaked, isRefused ? "" : ", not treated as a violation");
    failures += leaked != 0 || !isRefused;
    ::close(sockets[1]);
  }
  return failures;
}
