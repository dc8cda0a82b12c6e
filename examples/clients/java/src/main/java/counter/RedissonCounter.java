package counter;

import io.netty.channel.Channel;
import io.netty.channel.group.ChannelGroup;
import io.netty.channel.group.DefaultChannelGroup;
import io.netty.util.concurrent.GlobalEventExecutor;
import java.time.Duration;
import java.util.List;
import org.redisson.Redisson;
import org.redisson.api.BatchOptions;
import org.redisson.api.BatchOptions.ExecutionMode;
import org.redisson.api.RedissonClient;
import org.redisson.client.DefaultNettyHook;
import org.redisson.client.RedisReadonlyException;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.BaseConfig;
import org.redisson.config.ClusterServersConfig;
import org.redisson.config.Config;
import org.redisson.config.EqualJitterDelay;
import org.redisson.config.SingleServerConfig;

/** Takes sentinel, cluster or url, default or recommended, and optionally a kind of batch. */
final class RedissonCounter {
  static void configure(BaseConfig<?> servers) {
    servers.setTimeout(1000);
    servers.setConnectTimeout(1000);
    servers.setRetryAttempts(0); // or it resends a script that has timed out
    var delay = new EqualJitterDelay(Duration.ofMillis(100), Duration.ofSeconds(2));
    servers.setReconnectionDelay(delay);
    if (servers instanceof ClusterServersConfig cluster) {
      cluster.setScanInterval(1000);
    } else if (servers instanceof SingleServerConfig) {
      servers.setPingConnectionInterval(2000); // closes connections to a hung master
    }
  }

  static ChannelGroup trackConnections(Config config) {
    var connections = new DefaultChannelGroup(GlobalEventExecutor.INSTANCE);
    config.setNettyHook(
        new DefaultNettyHook() {
          @Override
          public void afterChannelInitialization(Channel channel) {
            connections.add(channel);
          }
        });
    return connections;
  }

  void main(String[] args) {
    boolean recommended = args[1].equals("recommended");
    var config = new Config();
    BaseConfig<?> servers = useServers(config, args[0]);
    if (recommended) {
      configure(servers);
    }
    var connections = recommended && args[0].equals("url") ? trackConnections(config) : null;
    var client = Redisson.create(config);
    if (args.length > 2) {
      Counter.count(key -> incrementInBatch(client, key, args[2].equals("transactions")));
    }
    var topic = client.getTopic("news", StringCodec.INSTANCE);
    topic.addListener(String.class, (_, message) -> Counter.report(message));
    Counter.count(key -> {
      try {
        return client.getAtomicLong(key).incrementAndGet();
      } catch (RedisReadonlyException error) {
        if (connections != null) {
          connections.close(); // Redisson opens them again
        }
        throw error;
      }
    });
  }

  private static long incrementInBatch(RedissonClient client, String key, boolean atomic) {
    var mode = atomic ? ExecutionMode.IN_MEMORY_ATOMIC : ExecutionMode.IN_MEMORY;
    var batch = client.createBatch(BatchOptions.defaults().executionMode(mode));
    batch.getAtomicLong(key).incrementAndGetAsync();
    batch.getAtomicLong(key).expireAsync(Duration.ofHours(1));
    return (Long) batch.execute().getResponses().getFirst();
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
