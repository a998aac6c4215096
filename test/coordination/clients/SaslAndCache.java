// Authenticates with the JAAS section of its JVM, and prints a line for each step. The test sends a
// line when it has stopped the first gateway. Then a TreeCache of Curator reads /large.
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.cache.*;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.*;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.client.ZKClientConfig;

public class SaslAndCache {
  static final int TIMEOUT_MS = 40_000;

  public static void main(String[] addresses) throws Exception {
    var wrongStates = new LinkedBlockingQueue<KeeperState>();
    var wrong = new ZKClientConfig();
    wrong.setProperty(ZKClientConfig.LOGIN_CONTEXT_NAME_KEY, "Wrong");
    new ZooKeeper(addresses[0], TIMEOUT_MS, event -> wrongStates.add(event.getState()), wrong);
    System.out.println("wrong password: " + wrongStates.take() + " " + wrongStates.take());

    var states = new LinkedBlockingQueue<KeeperState>();
    var client = new ZooKeeper(addresses[0], TIMEOUT_MS, event -> states.add(event.getState()));
    client.create("/java", "one".getBytes(), ZooDefs.Ids.CREATOR_ALL_ACL, CreateMode.EPHEMERAL);
    client.exists("/java", true); // The client sets this watch again when it has moved.
    var id = client.getACL("/java", null).get(0).getId();
    System.out.println("acl: " + id.getScheme() + ":" + id.getId());
    new Scanner(System.in).nextLine();
    while (states.take() != KeeperState.Disconnected) {}
    client.updateServerList(addresses[1]);
    while (states.take() != KeeperState.SaslAuthenticated) {}
    System.out.println("moved: " + new String(client.getData("/java", false, null)));

    System.out.println("cached nodes: " + countCachedNodes(addresses[1]));
    System.exit(0);
  }

  static int countCachedNodes(String address) throws Exception {
    var curator = CuratorFrameworkFactory.newClient(address, new RetryNTimes(100, 10));
    curator.start();
    var count = new AtomicInteger();
    var result = new CompletableFuture<Integer>();
    var cache = new TreeCache(curator, "/large");
    cache.getListenable().addListener((ignored, event) -> {
      if (event.getType() == TreeCacheEvent.Type.NODE_ADDED) count.incrementAndGet();
      if (event.getType() == TreeCacheEvent.Type.INITIALIZED) result.complete(count.get());
    });
    cache.start();
    return result.get();
  }
}
