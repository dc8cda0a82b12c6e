package counter;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.ClientOptions.DisconnectedBehavior;
import io.lettuce.core.LettuceFutures;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisFuture;
import io.lettuce.core.RedisURI;
import io.lettuce.core.SocketOptions;
import io.lettuce.core.TimeoutOptions;
import io.lettuce.core.TransactionResult;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.ClusterTopologyRefreshOptions;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.cluster.SlotHash;
import io.lettuce.core.cluster.api.StatefulRedisClusterConnection;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.protocol.CommandHandler;
import io.lettuce.core.pubsub.RedisPubSubAdapter;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.Delay;
import io.lettuce.core.resource.NettyCustomizer;
import io.netty.channel.Channel;
import java.time.Duration;
import java.util.List;

/** Takes sentinel, cluster or url, default or recommended, and optionally a kind of batch. */
final class LettuceCounter {
  private static final Duration TIMEOUT = Duration.ofSeconds(1);

  static ClientOptions.Builder timeouts() {
    return ClientOptions.builder()
        .timeoutOptions(TimeoutOptions.enabled(TIMEOUT))
        .socketOptions(SocketOptions.builder().connectTimeout(TIMEOUT).build());
  }

  static ClientResources resources() {
    var watchdog =
        new NettyCustomizer() {
          @Override
          public void afterChannelInitialized(Channel channel) {
            var decoder = channel.pipeline().context(CommandHandler.class);
            channel.pipeline().addBefore(decoder.name(), "watchdog", new Watchdog());
          }
        };
    var delay = Delay.exponential(Duration.ofMillis(100), TIMEOUT, 2, MILLISECONDS);
    return ClientResources.builder().nettyCustomizer(watchdog).reconnectDelay(delay).build();
  }

  static RedisClient client(RedisURI uri) {
    var client = RedisClient.create(resources(), uri);
    // Not for a cluster, where it would reject the first command to each node.
    var options = timeouts().disconnectedBehavior(DisconnectedBehavior.REJECT_COMMANDS);
    client.setOptions(options.build());
    return client;
  }

  static void followSentinels(
      RedisClient client, RedisURI uri, StatefulRedisConnection<?, ?> connection) {
    var listener =
        new RedisPubSubAdapter<String, String>() {
          @Override
          public void message(String channel, String message) {
            if (message.startsWith(uri.getSentinelMasterId() + " ")) {
              connection.async().quit(); // the server hangs up, and Lettuce reconnects
            }
          }
        };
    for (var sentinel : uri.getSentinels()) {
      var connecting = client.connectPubSubAsync(StringCodec.UTF8, sentinel);
      connecting.thenAccept(events -> {
        events.addListener(listener);
        events.async().subscribe("+switch-master");
      });
    }
  }

  static RedisClusterClient clusterClient(List<RedisURI> seeds) {
    var client = RedisClusterClient.create(resources(), seeds);
    var refresh = ClusterTopologyRefreshOptions.builder();
    refresh.enablePeriodicRefresh(Duration.ofSeconds(5));
    var options = ClusterClientOptions.builder(timeouts().build());
    client.setOptions(options.topologyRefreshOptions(refresh.build()).build());
    return client;
  }

  void main(String[] args) {
    boolean recommended = args[1].equals("recommended");
    if (args[0].equals("cluster")) {
      var seeds = Counter.NODES.stream().map(node -> RedisURI.create("redis://" + node)).toList();
      var client = recommended ? clusterClient(seeds) : RedisClusterClient.create(seeds);
      var connection = client.connect();
      if (args.length > 2) {
        boolean atomic = args[2].equals("transactions");
        Counter.count(key -> atomic ? inTransaction(connection, key) : inPipeline(connection, key));
      }
      subscribe(client.connectPubSub(), recommended);
      Counter.count(connection.sync()::incr);
    } else {
      var sentinels = "redis-sentinel://" + String.join(",", Counter.SENTINELS);
      var url = args[0].equals("url") ? Counter.URL : sentinels + "#" + Counter.SERVICE;
      var uri = RedisURI.create(url);
      var client = recommended ? client(uri) : RedisClient.create(uri);
      subscribe(client.connectPubSub(), recommended);
      var connection = client.connect();
      if (recommended) {
        followSentinels(client, uri, connection);
      }
      Counter.count(connection.sync()::incr);
    }
  }

  private static long inPipeline(StatefulRedisClusterConnection<String, ?> cluster, String key) {
    var count = cluster.async().incr(key);
    LettuceFutures.awaitAll(cluster.getTimeout(), count, cluster.async().expire(key, 3600));
    return count.toCompletableFuture().join();
  }

  private static long inTransaction(StatefulRedisClusterConnection<String, ?> cluster, String key) {
    // A cluster connection has no multi(), so this takes its connection to the slot's master.
    var master = cluster.getPartitions().getMasterBySlot(SlotHash.getSlot(key));
    var node = cluster.getConnection(master.getNodeId()).async();
    RedisFuture<TransactionResult> result;
    synchronized (cluster) { // the callers share that connection
      node.multi();
      node.incr(key);
      node.expire(key, 3600);
      result = node.exec();
    }
    return LettuceFutures.awaitOrCancel(result, cluster.getTimeout().toSeconds(), SECONDS).get(0);
  }

  private static void subscribe(
      StatefulRedisPubSubConnection<String, String> pubsub, boolean ping) {
    pubsub.addListener(
        new RedisPubSubAdapter<>() {
          @Override
          public void message(String channel, String message) {
            Counter.report(message);
          }
        });
    pubsub.sync().subscribe("news");
    if (ping) {
      var timer = pubsub.getResources().eventExecutorGroup();
      timer.scheduleWithFixedDelay(pubsub.async()::ping, 1, 1, SECONDS);
    }
  }
}
