// Runs the recipes of Curator on two gateways, and prints a line "name: result" for each. Then it
// takes turns on one lock with the test, which sends a line for each of its steps.
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import java.util.*;
import java.util.concurrent.*;
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.barriers.DistributedDoubleBarrier;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.leader.*;
import org.apache.curator.framework.recipes.locks.*;
import org.apache.curator.framework.recipes.nodes.PersistentNode;
import org.apache.curator.framework.recipes.queue.*;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.*;

public class CuratorRecipes {
  static final int WAIT_SECONDS = 60;
  static final RetryNTimes RETRY = new RetryNTimes(100, 10);
  static CuratorFramework first, second;

  interface Work {
    Object run(CuratorFramework client) throws Exception;
  }

  public static void main(String[] addresses) throws Exception {
    first = connect(addresses[0]);
    second = connect(addresses[1]);
    print("mutex", mutex());
    print("read-write lock", readWriteLock());
    print("semaphore", semaphore());
    print("leader latch", leaderLatch());
    print("leader selector", leaderSelector());
    print("atomic long", atomicLong());
    print("double barrier", doubleBarrier());
    print("queue", queue());
    print("cache", cache());
    print("persistent node", persistentNode());
    print("transaction", transaction());
    print("ttl and container", expiringNodes());
    shareLock();
    first.close();
    second.close();
    System.exit(0);
  }

  static CuratorFramework connect(String address) throws Exception {
    var builder = CuratorFrameworkFactory.builder().connectString(address).retryPolicy(RETRY);
    var client = builder.namespace("curator").build();
    client.start();
    client.blockUntilConnected(WAIT_SECONDS, SECONDS);
    return client;
  }

  static void print(String name, Object result) {
    System.out.println(name + ": " + result);
  }

  static List<Object> onEach(Work work) throws Exception {
    var other = new FutureTask<>(() -> work.run(second));
    new Thread(other).start();
    return List.of(work.run(first), other.get(WAIT_SECONDS, SECONDS));
  }

  /** Returns how often both clients have counted under the lock. */
  static Object mutex() throws Exception {
    first.create().forPath("/locked", new byte[] {0});
    onEach(client -> {
      var mutex = new InterProcessMutex(client, "/mutex");
      for (int round = 0; round < 10; round++) {
        mutex.acquire();
        byte count = client.getData().forPath("/locked")[0];
        client.setData().forPath("/locked", new byte[] {++count});
        mutex.release();
      }
      return true;
    });
    new InterProcessMutex(first, "/mutex").acquire();
    return first.getData().forPath("/locked")[0];
  }

  static Object readWriteLock() throws Exception {
    var reader = new InterProcessReadWriteLock(first, "/shared").readLock();
    var other = new InterProcessReadWriteLock(second, "/shared");
    reader.acquire();
    boolean canRead = other.readLock().acquire(WAIT_SECONDS, SECONDS);
    other.readLock().release();
    boolean canWrite = other.writeLock().acquire(50, MILLISECONDS);
    reader.release();
    return List.of(canRead, canWrite, other.writeLock().acquire(WAIT_SECONDS, SECONDS));
  }

  static Object semaphore() throws Exception {
    var leases = new InterProcessSemaphoreV2(first, "/semaphore", 2).acquire(2);
    var other = new InterProcessSemaphoreV2(second, "/semaphore", 2);
    boolean hasThird = other.acquire(200, MILLISECONDS) != null;
    leases.iterator().next().close();
    return List.of(hasThird, other.acquire(WAIT_SECONDS, SECONDS) != null);
  }

  static Object leaderLatch() throws Exception {
    var leader = new LeaderLatch(first, "/latch", "first");
    var next = new LeaderLatch(second, "/latch", "second");
    leader.start();
    leader.await();
    next.start();
    String before = leader.getLeader().getId();
    leader.close();
    next.await();
    return List.of(before, next.getLeader().getId());
  }

  static Object leaderSelector() throws Exception {
    return onEach(client -> {
      var hasLed = new CountDownLatch(1);
      var listener = new LeaderSelectorListenerAdapter() {
        public void takeLeadership(CuratorFramework leader) {
          hasLed.countDown();
        }
      };
      new LeaderSelector(client, "/selector", listener).start();
      return hasLed.await(WAIT_SECONDS, SECONDS);
    });
  }

  static Object atomicLong() throws Exception {
    onEach(client -> {
      var number = new DistributedAtomicLong(client, "/number", RETRY);
      for (int round = 0; round < 5; round++) number.add(2L);
      return true;
    });
    return new DistributedAtomicLong(first, "/number", RETRY).increment().preValue();
  }

  static Object doubleBarrier() throws Exception {
    return onEach(client -> {
      var barrier = new DistributedDoubleBarrier(client, "/barrier", 2);
      return barrier.enter(WAIT_SECONDS, SECONDS) && barrier.leave(WAIT_SECONDS, SECONDS);
    });
  }

  static Object queue() throws Exception {
    var seen = new LinkedBlockingQueue<String>();
    var texts = new QueueSerializer<String>() {
      public byte[] serialize(String item) {
        return item.getBytes();
      }

      public String deserialize(byte[] bytes) {
        return new String(bytes);
      }
    };
    var consumer = new QueueConsumer<String>() {
      public void consumeMessage(String item) {
        seen.add(item);
      }

      public void stateChanged(CuratorFramework client, ConnectionState state) {}
    };
    var producer = QueueBuilder.builder(first, null, texts, "/queue").buildQueue();
    producer.start();
    QueueBuilder.builder(second, consumer, texts, "/queue").buildQueue().start();
    for (String item : List.of("a", "b", "c")) producer.put(item);
    return new TreeSet<>(List.of(seen.take(), seen.take(), seen.take()));
  }

  static Object cache() throws Exception {
    var seen = new LinkedBlockingQueue<String>();
    second.create().forPath("/cache");
    try (var cache = CuratorCache.build(second, "/cache")) {
      cache.listenable().addListener(
          (type, old, now) -> seen.add(type + " " + (now == null ? old : now).getPath()));
      cache.start();
      var events = new ArrayList<>(List.of(seen.take()));
      first.create().forPath("/cache/a");
      events.add(seen.take());
      first.setData().forPath("/cache/a");
      events.add(seen.take());
      first.delete().forPath("/cache/a");
      events.add(seen.take());
      return events;
    }
  }

  static void waitUntil(boolean exists, String path) throws Exception {
    for (;;) {
      var changed = new CountDownLatch(1);
      Watcher watcher = event -> changed.countDown();
      if ((second.checkExists().usingWatcher(watcher).forPath(path) != null) == exists) return;
      changed.await();
    }
  }

  static Object persistentNode() throws Exception {
    try (var node = new PersistentNode(first, CreateMode.EPHEMERAL, false, "/member", new byte[1])) {
      node.start();
      node.waitForInitialCreate(WAIT_SECONDS, SECONDS);
      second.delete().forPath("/member");
      waitUntil(true, "/member");
    }
    waitUntil(false, "/member");
    return "restored, then deleted";
  }

  static Object transaction() throws Exception {
    var part = first.transactionOp();
    var results = first.transaction().forOperations(
        part.create().forPath("/done"), part.setData().forPath("/done", new byte[1]));
    try {
      return first.transaction().forOperations(
          part.delete().forPath("/done"), part.check().withVersion(7).forPath("/"));
    } catch (KeeperException error) {
      int version = results.get(1).getResultStat().getVersion();
      return List.of(version, error.code(), first.checkExists().forPath("/done") != null);
    }
  }

  static Object expiringNodes() throws Exception {
    second.create().withTtl(1).withMode(CreateMode.PERSISTENT_WITH_TTL).forPath("/ttl");
    second.create().creatingParentContainersIfNeeded().forPath("/container/a");
    second.delete().forPath("/container/a");
    waitUntil(false, "/ttl");
    waitUntil(false, "/container");
    return "deleted";
  }

  static void shareLock() throws Exception {
    var steps = new Scanner(System.in);
    var mutex = new InterProcessMutex(first, "/both");
    print("while the test holds the lock", mutex.acquire(50, MILLISECONDS));
    print("after its release", mutex.acquire(WAIT_SECONDS, SECONDS));
    steps.nextLine();
    mutex.release();
    steps.nextLine();
  }
}
