package counter;

import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.client.RedisReadonlyException;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.BaseConfig;
import org.redisson.config.ClusterServersConfig;
import org.redisson.config.Config;

/** Takes sentinel, cluster or url, and then default or recommended. */
final class RedissonCounter {
  public static void main(String[] args) {
    var config = new Config();
    BaseConfig<?> servers = useServers(config, args[0]);
    if (args[1].equals("recommended")) {
      servers.setTimeout(1000);
      servers.setConnectTimeout(1000);
      if (servers instanceof ClusterServersConfig cluster) {
        cluster.setScanInterval(1000);
      }
    }
    boolean replacesClient = args[0].equals("url") && args[1].equals("recommended");
    var client = new AtomicReference<>(subscribed(config));
    Counter.count(
        key -> {
          RedissonClient used = client.get();
          try {
            return used.getAtomicLong(key).incrementAndGet();
          } catch (RedisReadonlyException error) {
            if (replacesClient) {
              replace(client, used, config);
            }
            throw error;
          }
        });
  }

  // Many calls fail at once, and only the first may create a client.
  static synchronized void replace(
      AtomicReference<RedissonClient> client, RedissonClient failed, Config config) {
    if (client.get() == failed) {
      client.set(subscribed(config));
      failed.shutdownAsync();
    }
  }

  private static RedissonClient subscribed(Config config) {
    var client = Redisson.create(config);
    var topic = client.getTopic("news", StringCodec.INSTANCE);
    topic.addListener(String.class, (channel, message) -> Counter.report(message));
    return client;
  }

  private static BaseConfig<?> useServers(Config config, String deployment) {
    if (deployment.equals("sentinel")) {
      var servers = config.useSentinelServers().setMasterName(Counter.SERVICE);
      return servers.addSentinelAddress(urls(Counter.SENTINELS));
    }
    if (deployment.equals("cluster")) {
      return config.useClusterServers().addNodeAddress(urls(Counter.NODES));
    }
    return config.useSingleServer().setAddress(Counter.URL);
  }

  private static String[] urls(List<String> addresses) {
    return addresses.stream().map(address -> "redis://" + address).toArray(String[]::new);
  }
}
