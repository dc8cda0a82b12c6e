package counter;

import static java.util.concurrent.TimeUnit.SECONDS;

import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import redis.clients.jedis.AbstractTransaction;
import redis.clients.jedis.CommandObject;
import redis.clients.jedis.Connection;
import redis.clients.jedis.ConnectionPoolConfig;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.JedisClientConfig;
import redis.clients.jedis.JedisPubSub;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.RedisClusterClient;
import redis.clients.jedis.RedisSentinelClient;
import redis.clients.jedis.StaticCommandFlagsRegistry;
import redis.clients.jedis.Transaction;
import redis.clients.jedis.UnifiedJedis;
import redis.clients.jedis.builders.AbstractClientBuilder;
import redis.clients.jedis.exceptions.JedisClusterOperationException;
import redis.clients.jedis.exceptions.JedisConnectionException;
import redis.clients.jedis.exceptions.JedisDataException;
import redis.clients.jedis.exceptions.JedisException;
import redis.clients.jedis.executors.ClusterCommandExecutor;
import redis.clients.jedis.providers.ClusterConnectionProvider;
import redis.clients.jedis.util.JedisClusterCRC16;

/** Takes sentinel, cluster or url, default or recommended, and optionally a kind of batch. */
final class JedisCounter {
  static JedisClientConfig config() {
    return DefaultJedisClientConfig.builder()
        .timeoutMillis(1000) // for connecting and for each reply
        .blockingSocketTimeoutMillis(3000) // for subscribers and blocking commands
        .build();
  }

  static ConnectionPoolConfig pool() {
    var pool = new ConnectionPoolConfig();
    pool.setMaxWait(Duration.ofSeconds(1)); // the default is to wait forever
    return pool;
  }

  static RedisClusterClient clusterClient(Set<HostAndPort> seeds) {
    var refreshPeriod = Duration.ofSeconds(2);
    var provider = new ClusterConnectionProvider(seeds, config(), pool(), refreshPeriod);
    var flags = StaticCommandFlagsRegistry.registry();
    var executor =
        new ClusterCommandExecutor(provider, 5, Duration.ofSeconds(2), flags) {
          @Override
          protected <T> T execute(Connection connection, CommandObject<T> command) {
            try {
              return super.execute(connection, command);
            } catch (JedisConnectionException error) {
              throw new JedisClusterOperationException(error); // which Jedis doesn't retry
            }
          }
        };
    var builder = RedisClusterClient.builder().nodes(seeds).clientConfig(config());
    return builder.connectionProvider(provider).commandExecutor(executor).build();
  }

  static final class Subscriber extends JedisPubSub {
    private static final ScheduledExecutorService TIMER = Executors.newScheduledThreadPool(1);
    private final Consumer<String> handler;
    private Future<?> heartbeat;

    Subscriber(Consumer<String> handler) {
      this.handler = handler;
    }

    void listen(UnifiedJedis client, String channel) {
      while (!Thread.currentThread().isInterrupted()) {
        try {
          client.subscribe(this, channel);
        } catch (JedisException _) {
          if (heartbeat != null) {
            heartbeat.cancel(false);
          }
          LockSupport.parkNanos(200_000_000); // and subscribe again
        }
      }
    }

    @Override
    public void onSubscribe(String channel, int count) {
      // Each confirmation asks for the next, so only a dead connection times out.
      heartbeat = TIMER.schedule(() -> subscribe(channel), 1, SECONDS);
    }

    @Override
    public void onMessage(String channel, String message) {
      handler.accept(message);
    }
  }

  void main(String[] args) {
    boolean recommended = args[1].equals("recommended");
    UnifiedJedis client = connect(args[0], recommended);
    if (args.length > 2) {
      boolean atomic = args[2].equals("transactions");
      Counter.count(key -> atomic ? inTransaction(client, key) : inPipeline(client, key));
    }
    if (recommended) {
      new Thread(() -> new Subscriber(Counter::report).listen(client, "news")).start();
    } else {
      new Thread(() -> listenPlainly(client)).start();
    }
    if (recommended && client instanceof RedisClient single) {
      Counter.count(key -> incrementOrReconnect(single, key));
    } else {
      Counter.count(client::incr);
    }
  }

  private static long incrementOrReconnect(RedisClient client, String key) {
    try {
      return client.incr(key);
    } catch (JedisDataException error) {
      if (error.getMessage().startsWith("READONLY")) {
        client.getPool().clear(); // closes the idle connections
      }
      throw error;
    }
  }

  private static long inPipeline(UnifiedJedis client, String key) {
    try (var pipeline = client.pipelined()) {
      var count = pipeline.incr(key);
      pipeline.expire(key, 3600);
      pipeline.sync();
      return count.get();
    }
  }

  private static long inTransaction(UnifiedJedis client, String key) {
    try (var transaction = multi(client, key)) {
      var count = transaction.incr(key);
      transaction.expire(key, 3600);
      transaction.exec();
      return count.get();
    }
  }

  private static AbstractTransaction multi(UnifiedJedis client, String key) {
    if (client instanceof RedisClusterClient cluster) { // its multi() is unsupported
      var connection = cluster.getConnectionFromSlot(JedisClusterCRC16.getSlot(key));
      return new Transaction(connection, true, true);
    }
    return client.multi();
  }

  private static UnifiedJedis connect(String deployment, boolean recommended) {
    if (deployment.equals("cluster")) {
      var seeds = addresses(Counter.NODES);
      return recommended ? clusterClient(seeds) : RedisClusterClient.builder().nodes(seeds).build();
    }
    AbstractClientBuilder<?, ? extends UnifiedJedis> builder;
    if (deployment.equals("sentinel")) {
      var sentinels = addresses(Counter.SENTINELS);
      builder = RedisSentinelClient.builder().masterName(Counter.SERVICE).sentinels(sentinels);
    } else {
      var address = HostAndPort.from(URI.create(Counter.URL).getAuthority());
      builder = RedisClient.builder().hostAndPort(address);
    }
    if (recommended) {
      builder.clientConfig(config()).poolConfig(pool());
    }
    return builder.build();
  }

  private static void listenPlainly(UnifiedJedis client) {
    var listener =
        new JedisPubSub() {
          @Override
          public void onMessage(String channel, String message) {
            Counter.report(message);
          }
        };
    while (true) {
      try {
        client.subscribe(listener, "news");
      } catch (JedisException _) {
        LockSupport.parkNanos(200_000_000);
      }
    }
  }

  private static Set<HostAndPort> addresses(List<String> list) {
    return list.stream().map(HostAndPort::from).collect(Collectors.toSet());
  }
}
