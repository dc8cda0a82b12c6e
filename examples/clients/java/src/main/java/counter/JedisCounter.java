package counter;

import java.net.URI;
import java.util.List;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.JedisClientConfig;
import redis.clients.jedis.JedisPubSub;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.RedisClusterClient;
import redis.clients.jedis.RedisSentinelClient;
import redis.clients.jedis.UnifiedJedis;
import redis.clients.jedis.exceptions.JedisDataException;
import redis.clients.jedis.exceptions.JedisException;

/** Takes sentinel, cluster or url, and then default or recommended. */
final class JedisCounter {
  public static void main(String[] args) {
    boolean recommended = args[1].equals("recommended");
    var config = DefaultJedisClientConfig.builder();
    if (recommended) {
      // With Cluster, a timeout can apply a write twice, unless the client has maxAttempts(1).
      config.timeoutMillis(1000); // for connecting and for each reply
    }
    switch (args[0]) {
      case "sentinel" -> sentinel(config.build());
      case "cluster" -> cluster(config.build());
      default -> url(config.build(), recommended);
    }
  }

  private static void sentinel(JedisClientConfig config) {
    var builder = RedisSentinelClient.builder().clientConfig(config).masterName(Counter.SERVICE);
    Counter.count(subscribed(builder.sentinels(addresses(Counter.SENTINELS)).build())::incr);
  }

  private static void cluster(JedisClientConfig config) {
    var builder = RedisClusterClient.builder().clientConfig(config);
    Counter.count(subscribed(builder.nodes(addresses(Counter.NODES)).build())::incr);
  }

  private static void url(JedisClientConfig config, boolean recommended) {
    var address = HostAndPort.from(URI.create(Counter.URL).getAuthority());
    var client = RedisClient.builder().clientConfig(config).hostAndPort(address).build();
    subscribed(client);
    Counter.count(
        key -> {
          try {
            return client.incr(key);
          } catch (JedisDataException error) {
            if (recommended && error.getMessage().startsWith("READONLY")) {
              client.getPool().clear(); // closes the idle connections
            }
            throw error;
          }
        });
  }

  private static UnifiedJedis subscribed(UnifiedJedis client) {
    new Thread(() -> listen(client)).start();
    return client;
  }

  private static void listen(UnifiedJedis client) {
    while (true) {
      try {
        client.subscribe(new News(), "news");
      } catch (JedisException error) {
        LockSupport.parkNanos(200_000_000); // and subscribe again
      }
    }
  }

  private static final class News extends JedisPubSub {
    @Override
    public void onMessage(String channel, String message) {
      Counter.report(message);
    }
  }

  private static Set<HostAndPort> addresses(List<String> list) {
    return list.stream().map(HostAndPort::from).collect(Collectors.toSet());
  }
}
