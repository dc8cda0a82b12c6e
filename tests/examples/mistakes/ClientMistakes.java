package mistakes;

import io.lettuce.core.ReadFrom;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.masterreplica.MasterReplica;
import io.lettuce.core.resource.ClientResources;
import java.util.Set;
import org.redisson.Redisson;
import org.redisson.config.Config;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.RedisSentinelClient;

/** Connects in each way that an argument describes, and prints its stack trace and a form feed. */
public final class ClientMistakes {
  private static final String HOST = "127.0.0.1";
  private static final ClientResources RESOURCES = ClientResources.create();

  private ClientMistakes() {}

  /** Each argument has a client, a port, and optionally a master's name, with spaces between. */
  public static void main(String[] arguments) {
    for (String argument : arguments) {
      String[] words = argument.split(" ");
      try {
        connect(words[0], Integer.parseInt(words[1]), words.length > 2 ? words[2] : null);
      } catch (RuntimeException refusal) {
        refusal.printStackTrace(System.out);
      }
      System.out.print('\f');
    }
    System.out.flush();
    System.exit(0); // the clients' threads would keep the JVM running
  }

  private static void connect(String client, int port, String master) {
    RedisURI uri = RedisURI.create(HOST, port);
    RedisURI sentinel = RedisURI.Builder.sentinel(HOST, port).build();
    sentinel.setSentinelMasterId(master);
    Set<HostAndPort> nodes = Set.of(new HostAndPort(HOST, port));
    Config config = new Config().setNettyThreads(2).setThreads(2);
    switch (client) {
      case "lettuce-sentinel" -> RedisClient.create(RESOURCES, sentinel).connect();
      case "lettuce-replicas" -> {
        var connection =
            MasterReplica.connect(RedisClient.create(RESOURCES), StringCodec.UTF8, sentinel);
        connection.setReadFrom(ReadFrom.REPLICA);
        connection.sync().get("a");
      }
      case "lettuce-cluster" -> RedisClusterClient.create(RESOURCES, uri).connect().sync().get("a");
      case "lettuce-unknown-node" -> {
        var cluster = RedisClusterClient.create(RESOURCES, uri);
        cluster.setOptions(
            ClusterClientOptions.builder().validateClusterNodeMembership(true).build());
        cluster.connect().getConnection("localhost", port);
      }
      case "jedis-sentinel" ->
          RedisSentinelClient.builder().masterName(master).sentinels(nodes).build().get("a");
      case "jedis-cluster" -> redis.clients.jedis.RedisClusterClient.create(nodes).get("a");
      case "redisson-sentinel" -> {
        config
            .useSentinelServers()
            .setMasterName(master)
            .addSentinelAddress("redis://" + HOST + ":" + port)
            .setRetryAttempts(0);
        Redisson.create(config);
      }
      case "redisson-cluster" -> {
        config
            .useClusterServers()
            .addNodeAddress("redis://" + HOST + ":" + port)
            .setRetryAttempts(0);
        Redisson.create(config);
      }
      case "redisson-no-scheme" -> {
        config.useClusterServers().addNodeAddress(HOST + ":" + port).setRetryAttempts(0);
        Redisson.create(config);
      }
      case "redisson-full-pool" -> {
        config
            .useSingleServer()
            .setAddress("redis://" + HOST + ":" + port)
            .setConnectionMinimumIdleSize(1)
            .setConnectionPoolSize(1)
            .setRetryAttempts(0);
        var redisson = Redisson.create(config);
        redisson.getBlockingQueue("jobs").takeAsync(); // keeps the only connection
        redisson.getBucket("a").get();
      }
      default -> throw new AssertionError(client);
    }
  }
}
