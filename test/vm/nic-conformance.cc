// Checks the rules that a NIC must enforce before the `verbs` provider may rely on it. This process
// owns the memory; a second one (raw-verbs-peer.h) accesses it as a hostile peer could. Prints one
// line for each rule. The exit code is 0 if all rules hold, except for known gaps of soft-RoCE,
// which are listed and counted.
#include <functional>
#include <utility>

#include "raw-verbs-peer.h"

using namespace raw_verbs;

namespace {

constexpr int write = IBV_ACCESS_REMOTE_WRITE, read = IBV_ACCESS_REMOTE_READ;
constexpr int local = IBV_ACCESS_LOCAL_WRITE;
constexpr uint32_t writeBytes = 64;

Nic nic;
int commandSocket;
int passed = 0, gaps = 0, failed = 0;

void rule(const char* what, bool holds) {
  ++(holds ? passed : failed);
  std::printf("%s %s\n", holds ? "held  " : "BROKEN", what);
}

/** A rule that soft-RoCE breaks. If it holds there one day, replace this call by `rule`. */
void knownGap(const char* what, bool holds) {
  if (!nic.isSoft) return rule(what, holds);
  ++(holds ? failed : gaps);
  std::printf("%s %s\n", holds ? "BROKEN, for it holds now:" : "gap   ", what);
}

/**
 * A rule that soft-RoCE sometimes breaks: a write in progress may continue. The provider does not
 * rely on it.
 */
void flakyRule(const char* what, bool holds) {
  if (holds || !nic.isSoft) return rule(what, holds);
  knownGap(what, false);
}

void sendCommand(const Command& command) { ::send(commandSocket, &command, sizeof command, 0); }

uint32_t receiveReply() {
  uint32_t reply = 0;
  if (::recv(commandSocket, &reply, sizeof reply, 0) != sizeof reply) fail("receive a reply");
  return reply;
}

/**
 * Registered memory between two areas of the same size that are not registered. No byte of all
 * three may change.
 */
struct GuardedRegion {
  GuardedRegion(ibv_pd* domain, int rights, size_t bytes = 4096, bool zeroBased = false)
      : bytes(bytes), all(static_cast<std::byte*>(std::aligned_alloc(4096, 3 * bytes))) {
    std::memset(all, 0x11, 3 * bytes);
    region = zeroBased ? ibv_reg_mr_iova(domain, start(), bytes, 0, static_cast<unsigned>(rights))
                       : ibv_reg_mr(domain, start(), bytes, rights);
    must(region, "register memory");
  }
  ~GuardedRegion() {
    deregister();
    std::free(all);
  }

  std::byte* start() { return all + bytes; }
  uint64_t address() { return reinterpret_cast<uint64_t>(start()); }
  std::vector<std::byte> copy() const { return {all, all + 3 * bytes}; }
  bool isUntouched() const { return copy() == std::vector(3 * bytes, std::byte{0x11}); }
  int deregister() { return region == nullptr ? 0 : ibv_dereg_mr(std::exchange(region, nullptr)); }

  size_t bytes;
  std::byte* all;
  ibv_mr* region;
};

/** A connection between this process and the second one. */
struct PeerConnection {
  PeerConnection(ibv_pd* domain, int rights, bool hasShortTimeouts = false)
      : queuePair(makeQueuePair(nic, domain)), index(count++) {
    connect(rights, hasShortTimeouts);
  }
  ~PeerConnection() {
    ibv_destroy_qp(queuePair.qp);
    ibv_destroy_cq(queuePair.completionQueue);
  }

  void connect(int rights, bool hasShortTimeouts = false) {
    sendCommand({Command::connect, index, queuePair.qp->qp_num, 0, 0, 0, hasShortTimeouts});
    connectQueuePair(nic, queuePair, receiveReply(), rights, hasShortTimeouts);
  }
  ibv_wc_status request(Command::Kind kind, uint32_t key, uint64_t address,
                        uint32_t bytes = writeBytes) {
    sendCommand({kind, index, 0, key, address, bytes, 0});
    return static_cast<ibv_wc_status>(receiveReply());
  }
  /**
   * True if the access is rejected and both sides learn of it: this side by its flushed receives.
   */
  bool isRefused(Command::Kind kind, uint32_t key, uint64_t address, uint32_t bytes = writeBytes) {
    const ibv_wc_status status = request(kind, key, address, bytes);
    if (status != IBV_WC_REM_ACCESS_ERR && status != IBV_WC_REM_INV_REQ_ERR) return false;
    while (nextCompletion(queuePair).status != IBV_WC_WR_FLUSH_ERR) {
    }
    return stateOf(queuePair) == IBV_QPS_ERR;
  }
  bool isAllowed(Command::Kind kind, uint32_t key, uint64_t address) {
    return request(kind, key, address) == IBV_WC_SUCCESS;
  }

  static uint32_t count;
  QueuePair queuePair;
  uint32_t index;
};
uint32_t PeerConnection::count = 0;

void testKeysAndBounds(ibv_pd* domain, ibv_pd* other) {
  const int both = write | read;
  GuardedRegion memory(domain, local | both);
  const uint32_t key = memory.region->rkey;
  const uint64_t at = memory.address(), end = at + memory.bytes;
  PeerConnection bystander(domain, both);
  const auto refuses = [&](const char* what, Command::Kind kind, uint32_t with, uint64_t where,
                           uint32_t bytes = writeBytes) {
    rule(what,
         PeerConnection(domain, both).isRefused(kind, with, where, bytes) && memory.isUntouched());
  };
  refuses("no write with a key whose low byte is wrong", Command::write, key ^ 1, at);
  refuses("no read with a key whose low byte is wrong", Command::read, key ^ 1, at);
  refuses("no write with a key whose index is wrong", Command::write, key + 0x4000, at);
  refuses("no read with a key whose index is wrong", Command::read, key + 0x4000, at);
  refuses("no write before the start of a region", Command::write, key, at - writeBytes);
  refuses("no write past the end of a region", Command::write, key, end);
  refuses("no read past the end of a region", Command::read, key, end);
  refuses("no write across the end of a region, not even of the part before it", Command::write,
          key, end - 2048, 4096);
  refuses("a long write is rejected before its first packet", Command::write, key, at, 16 << 10);
  refuses("no read across the end of a region", Command::read, key, end - writeBytes / 2);

  GuardedRegion readable(domain, local | read), writable(domain, local | write),
      foreign(other, local | both);
  rule("no write to a read-only region",
       PeerConnection(domain, both)
               .isRefused(Command::write, readable.region->rkey, readable.address()) &&
           readable.isUntouched());
  rule("no read from a write-only region",
       PeerConnection(domain, both)
           .isRefused(Command::read, writable.region->rkey, writable.address()));
  rule("no write with a key of another protection domain",
       PeerConnection(domain, both)
               .isRefused(Command::write, foreign.region->rkey, foreign.address()) &&
           foreign.isUntouched());
  rule("no read with a key of another protection domain",
       PeerConnection(domain, both)
           .isRefused(Command::read, foreign.region->rkey, foreign.address()));
  rule("a violation does not affect other connections",
       bystander.isAllowed(Command::write, key, at));
  rule("a key is valid on all connections of its domain: hence one domain per peer",
       PeerConnection(domain, both).isAllowed(Command::write, key, at));

  GuardedRegion zeroBased(domain, local | write, 4096, true);
  const bool landed = bystander.isAllowed(Command::write, zeroBased.region->rkey, 100) &&
                      zeroBased.start()[99] == std::byte{0x11} &&
                      zeroBased.start()[100] == std::byte{0xee};
  rule("remote addresses of a region can start at 0", landed);
  rule("no write past the end of a region that starts at 0",
       PeerConnection(domain, both).isRefused(Command::write, zeroBased.region->rkey, 4096));
}

/** Binds a memory window to this connection, with a new key. */
bool bind(const PeerConnection& connection, ibv_mw* window, GuardedRegion& memory, uint64_t at,
          uint64_t bytes) {
  ibv_send_wr request{};
  request.opcode = IBV_WR_BIND_MW;
  request.bind_mw = {window, ibv_inc_rkey(window->rkey), {memory.region, at, bytes, write}};
  if (postAndWait(connection.queuePair, request) != IBV_WC_SUCCESS) return false;
  window->rkey = request.bind_mw.rkey;
  return true;
}

bool invalidate(const PeerConnection& connection, uint32_t key) {
  ibv_send_wr request{};
  request.opcode = IBV_WR_LOCAL_INV;
  request.invalidate_rkey = key;
  return postAndWait(connection.queuePair, request) == IBV_WC_SUCCESS;
}

void testMemoryWindows(ibv_pd* domain) {
  GuardedRegion memory(domain, local | write | IBV_ACCESS_MW_BIND);
  const uint64_t at = memory.address();
  const auto makeWindow = [&] {
    return must(ibv_alloc_mw(domain, IBV_MW_TYPE_2), "create a memory window");
  };
  ibv_mw* window = makeWindow();
  {
    PeerConnection connection(domain, write);
    rule("a memory window gives access",
         bind(connection, window, memory, at, 1024) &&
             connection.isAllowed(Command::write, window->rkey, at));
    rule("a memory window is valid on its own connection only",
         PeerConnection(domain, write).isRefused(Command::write, window->rkey, at));
    const uint32_t old = window->rkey;
    rule("a memory window can be invalidated, and bound again with another key",
         invalidate(connection, old) && bind(connection, window, memory, at, 1024) &&
             connection.isAllowed(Command::write, window->rkey, at));
    rule("no write with the old key of a memory window",
         connection.isRefused(Command::write, old, at));
  }
  ibv_dealloc_mw(window);
  {
    PeerConnection connection(domain, write);
    window = makeWindow();
    rule("no write through an invalidated memory window",
         bind(connection, window, memory, at, 1024) && invalidate(connection, window->rkey) &&
             connection.isRefused(Command::write, window->rkey, at));
    ibv_dealloc_mw(window);
  }
  {
    PeerConnection connection(domain, write);
    window = makeWindow();
    rule("the peer can invalidate its own memory window",
         bind(connection, window, memory, at, 1024) &&
             connection.request(Command::invalidate, window->rkey, 0) == IBV_WC_SUCCESS &&
             connection.isRefused(Command::write, window->rkey, at));
    ibv_dealloc_mw(window);
  }
  {
    PeerConnection connection(domain, write);
    window = makeWindow();
    const bool bound = bind(connection, window, memory, at, 1024);
    const uint32_t key = window->rkey;
    rule("no write through a deallocated memory window",
         bound && ibv_dealloc_mw(window) == 0 && connection.isRefused(Command::write, key, at));
  }
  for (const uint32_t offset : {1024u, 1024 - writeBytes / 2}) {
    PeerConnection connection(domain, write);
    window = makeWindow();
    knownGap(offset == 1024 ? "no write past the end of a memory window"
                            : "no write across the end of a memory window",
             bind(connection, window, memory, at, 1024) &&
                 connection.isRefused(Command::write, window->rkey, at + offset));
    invalidate(connection, window->rkey);
    ibv_dealloc_mw(window);
  }
}

void testTeardown(ibv_pd* domain) {
  GuardedRegion memory(domain, local | write);
  const uint64_t at = memory.address();
  const uint32_t old = memory.region->rkey;
  rule(
      "no write to memory that was deregistered",
      memory.deregister() == 0 && PeerConnection(domain, write).isRefused(Command::write, old, at));
  memory.region =
      must(ibv_reg_mr(domain, memory.start(), memory.bytes, local | write), "register again");
  rule("registering memory again changes its key, and the old one is invalid",
       memory.region->rkey != old &&
           PeerConnection(domain, write).isRefused(Command::write, old, at) &&
           memory.isUntouched());
  for (const ibv_qp_state state : {IBV_QPS_RESET, IBV_QPS_ERR}) {
    PeerConnection connection(domain, write, true);
    setState(connection.queuePair, state);
    const bool gone =
        connection.request(Command::write, memory.region->rkey, at) == IBV_WC_RETRY_EXC_ERR;
    setState(connection.queuePair, IBV_QPS_RESET);
    connection.connect(write);
    rule(state == IBV_QPS_RESET
             ? "the peer of a reset queue pair gets an error, and can connect again"
             : "the peer of a queue pair in the error state gets an error, and can connect again",
         gone && connection.isAllowed(Command::write, memory.region->rkey, at));
  }
}

/** True if no byte changes after access is revoked in the middle of continuous writes. */
bool holdsUnderLoad(ibv_pd* domain,
                    const std::function<int(PeerConnection&, GuardedRegion&)>& revoke) {
  bool holds = true;
  for (int round = 0; round < 5; ++round) {
    GuardedRegion memory(domain, local | write, floodBytes);
    PeerConnection connection(domain, write, true);
    sendCommand({Command::flood, connection.index, 0, memory.region->rkey, memory.address(),
                 floodBytes, 0});
    // Wait until the writes reach a place that differs in each round.
    const volatile std::byte* watched =
        memory.start() + floodBytes * static_cast<size_t>(round) / 5;
    while (*watched == std::byte{0x11}) ::sched_yield();
    holds = revoke(connection, memory) == 0 && holds;
    const std::vector<std::byte> after = memory.copy();
    const bool refused = receiveReply() != IBV_WC_SUCCESS;
    holds = holds && refused && after == memory.copy();
  }
  return holds;
}

}  // namespace

int main() {
  int sockets[2];
  if (::socketpair(AF_UNIX, SOCK_SEQPACKET, 0, sockets) != 0) fail("create sockets");
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  ::alarm(200);  // a rule that is broken in an unexpected way may block this process
  // Fork before the device is opened: an open device does not survive a fork.
  if (::fork() == 0) {
    ::close(sockets[0]);
    runPeer(sockets[1]);
  }
  ::close(sockets[1]);
  commandSocket = sockets[0];
  nic = openNic();
  ibv_pd* domain = must(ibv_alloc_pd(nic.context), "create a protection domain");
  ibv_pd* other = must(ibv_alloc_pd(nic.context), "create a protection domain");
  testKeysAndBounds(domain, other);
  // The provider uses no memory windows, and not every NIC has them.
  if (nic.isSoft) testMemoryWindows(domain);
  testTeardown(domain);
  flakyRule("no byte changes after a connection was closed",
            holdsUnderLoad(domain, [](PeerConnection& connection, GuardedRegion&) {
              return setState(connection.queuePair, IBV_QPS_ERR);
            }));
  // The provider revokes access in this way, so this rule is essential.
  rule("no byte changes after memory was deregistered",
       holdsUnderLoad(domain,
                      [](PeerConnection&, GuardedRegion& memory) { return memory.deregister(); }));
  std::printf("%d rules held, %d known gaps, %d broken\n", passed, gaps, failed);
  return failed == 0 ? 0 : 1;
}
