package counter;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.ClientOptions.DisconnectedBehavior;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisReadOnlyException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.SocketOptions;
import io.lettuce.core.TimeoutOptions;
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.ClusterTopologyRefreshOptions;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.masterreplica.MasterReplica;
import io.lettuce.core.pubsub.RedisPubSubAdapter;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import java.time.Duration;

/** Takes sentinel, cluster or url, and then default or recommended. */
final class LettuceCounter {
  private static final Duration TIMEOUT = Duration.ofSeconds(1);

  private static ClientOptions.Builder timeouts() {
    return ClientOptions.builder()
        .timeoutOptions(TimeoutOptions.enabled(TIMEOUT))
        .socketOptions(SocketOptions.builder().connectTimeout(TIMEOUT).build());
  }

  // Not for a cluster, where it would reject the first command to each node.
  private static ClientOptions resendNothing() {
    return timeouts().disconnectedBehavior(DisconnectedBehavior.REJECT_COMMANDS).build();
  }

  public static void main(String[] args) {
    boolean recommended = args[1].equals("recommended");
    switch (args[0]) {
      case "sentinel" -> sentinel(recommended);
      case "cluster" -> cluster(recommended);
      default -> url(recommended);
    }
  }

  private static void subscribe(StatefulRedisPubSubConnection<String, String> connection) {
    connection.addListener(
        new RedisPubSubAdapter<>() {
          @Override
          public void message(String channel, String message) {
            Counter.report(message);
          }
        });
    connection.sync().subscribe("news");
  }

  private static void sentinel(boolean recommended) {
    var client = RedisClient.create();
    var sentinels = String.join(",", Counter.SENTINELS);
    var uri = RedisURI.create("redis-sentinel://" + sentinels + "#" + Counter.SERVICE);
    if (recommended) {
      client.setOptions(resendNothing());
      uri.setTimeout(TIMEOUT);
      uri.getSentinels().forEach(sentinel -> sentinel.setTimeout(TIMEOUT));
      // Unlike client.connect(uri), this subscribes to the Sentinels.
      // If it misses a failover, it stays on the old master until you connect again.
      var connection = MasterReplica.connect(client, StringCodec.UTF8, uri);
      subscribe(client.connectPubSub(uri));
      Counter.count(connection.sync()::incr);
    } else {
      subscribe(client.connectPubSub(uri));
      Counter.count(client.connect(uri).sync()::incr);
    }
  }

  private static void cluster(boolean recommended) {
    var seeds = Counter.NODES.stream().map(node -> RedisURI.create("redis://" + node)).toList();
    var client = RedisClusterClient.create(seeds);
    if (recommended) {
      // A refresh waits this long for a hung node.
      seeds.forEach(seed -> seed.setTimeout(TIMEOUT));
      var refresh = ClusterTopologyRefreshOptions.builder();
      refresh.enablePeriodicRefresh(Duration.ofSeconds(5));
      var options = ClusterClientOptions.builder(timeouts().build());
      client.setOptions(options.topologyRefreshOptions(refresh.build()).build());
    }
    subscribe(client.connectPubSub());
    Counter.count(client.connect().sync()::incr);
  }

  private static void url(boolean recommended) {
    var client = RedisClient.create(Counter.URL);
    if (recommended) {
      client.setOptions(resendNothing());
    }
    subscribe(client.connectPubSub());
    var redis = client.connect().sync();
    Counter.count(
        key -> {
          try {
            return redis.incr(key);
          } catch (RedisReadOnlyException error) {
            if (recommended) {
              redis.quit(); // the server hangs up, and Lettuce reconnects
            }
            throw error;
          }
        });
  }
}
