package com.example.shop;

import static com.example.shop.Shop.patiently;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lettuce.core.KillArgs;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.ArrayOutput;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import org.springframework.boot.SpringBootVersion;
import org.springframework.cache.CacheManager;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.RedisCallback;
import org.springframework.data.redis.core.RedisTemplate;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.serializer.JdkSerializationRedisSerializer;
import org.springframework.data.redis.serializer.RedisSerializer;

/** What the book says about Lettuce, beyond the example's own tests. It joins a copy of those. */
class LettuceClaimsTest {
  private static final int BOOT = Integer.parseInt(SpringBootVersion.getVersion().split("\\.")[0]);
  private static final String URL = "--spring.data.redis.url=${REDIS_URL}";
  private static final String TIMEOUT = "--spring.data.redis.timeout=1s";
  private static final String READ_FROM = "--spring.data.redis.lettuce.read-from=upstream";

  private final RedisClient admin = RedisClient.create();

  @BeforeEach
  void reset() {
    Lab.send("RESET");
  }

  @AfterEach
  void disconnect() {
    admin.shutdown();
  }

  @Nested
  @EnabledIfEnvironmentVariable(named = "REDISLAB_TOPOLOGY", matches = "sentinel")
  class WithSentinel {
    @Test
    void defaultsWaitOneMinuteAndEvictInTheBackgroundSinceBoot4() throws Exception {
      try (var shop = Shop.startWithDefaults(URL)) {
        var factory = shop.context().getBean(LettuceConnectionFactory.class);
        var options = factory.getClientConfiguration().getClientOptions().orElseThrow();
        assertThat(factory.getClientConfiguration().getCommandTimeout()).hasSeconds(60);
        assertThat(options.getSocketOptions().getConnectTimeout()).hasSeconds(10);

        shop.await("PUT", "/apple?price=4", "");
        var prices = shop.context().getBean(CacheManager.class).getCache("prices");
        Lab.send("PARTITION client");
        var eviction = CompletableFuture.runAsync(() -> prices.evict("apple"));
        if (BOOT >= 4) {
          eviction.get(5, TimeUnit.SECONDS);
        } else {
          assertThatThrownBy(() -> eviction.get(5, TimeUnit.SECONDS))
              .isInstanceOf(TimeoutException.class);
        }
      }
    }

    @Test
    void immediateWritesMakeBothEvictionsWaitForRedis() {
      try (var shop = Shop.start("default")) {
        var products = shop.context().getBean(Products.class);
        shop.await("PUT", "/apple?price=4", "");
        Lab.send("LATENCY 300");
        long start = System.nanoTime();
        products.setPrice("apple", 5);
        assertThat(Duration.ofNanos(System.nanoTime() - start))
            .isGreaterThan(Duration.ofMillis(550));
      }
    }

    @Test
    void timeoutAloneNeverLeavesHungMaster() throws Exception {
      try (var stuck = Shop.startWithDefaults(with(SentinelTest.ADDRESSES, TIMEOUT));
          var fixed = Shop.start("sentinel")) {
        stuck.awaitWrite();
        fixed.awaitWrite();
        Lab.replaceMaster("FREEZE");
        fixed.awaitWrite();
        for (int attempt = 0; attempt < 3; attempt++) {
          assertThat(stuck.send("POST", Shop.VIEWS)).isEqualTo("HTTP 500");
        }
      }
    }

    @Test
    void serverPasswordIsNotTriedOnSentinels() {
      try (var shop = Shop.start("sentinel", "--REDIS_SENTINEL_PASSWORD=")) {
        var redis = shop.context().getBean(StringRedisTemplate.class);
        assertThatThrownBy(() -> redis.hasKey("k")).hasStackTraceContaining("NOAUTH");
      }
    }

    @Test
    void onePermissionIsEnoughOnlyWithoutReadFrom() throws Exception {
      String user = "--spring.data.redis.sentinel.username=finder";
      String password = "--REDIS_SENTINEL_PASSWORD=f1nd";
      var sentinel = sentinel();
      send(sentinel, CommandType.ACL, "SETUSER finder on >f1nd +sentinel|get-master-addr-by-name");
      try (var plain = Shop.startWithDefaults(with(SentinelTest.ADDRESSES, user, password));
          var subscriber = Shop.start("sentinel", user, password, READ_FROM)) {
        plain.awaitWrite();
        assertThat(subscriber.send("POST", Shop.VIEWS)).isEqualTo("HTTP 500");
      }
    }

    @Test
    void wrongAuthPassDoesNotStopLettuce() {
      var sentinel = admin.connectSentinel(sentinelUri()).sync();
      sentinel.set("mymaster", "auth-pass", "wrong");
      patiently().until(() -> sentinel.master("mymaster").get("flags").contains("s_down"));
      try (var plain = Shop.startWithDefaults(SentinelTest.ADDRESSES);
          var subscriber = Shop.start("sentinel", READ_FROM)) {
        plain.awaitWrite();
        subscriber.awaitWrite();
      }
    }

    @Test
    void closedConnectionCountsTwiceUnlessCommandsAreRejected() {
      try (var shop = Shop.startWithDefaults(URL)) {
        assertThat(countAfterClose(shop, "default")).isEqualTo("2");
      }
      try (var shop = Shop.start("default")) {
        assertThat(countAfterClose(shop, "rejecting")).isEqualTo(BOOT >= 4 ? "1" : "2");
      }
    }

    /** Lets the server apply an INCR and close the connection without a reply. */
    private String countAfterClose(Shop shop, String key) {
      var factory = shop.context().getBean(LettuceConnectionFactory.class);
      var uri = RedisURI.create(System.getenv("REDIS_URL"));
      var client = ((RedisClient) factory.getRequiredNativeClient()).connect(uri);
      final long id = client.sync().clientId();
      var arguments = new CommandArgs<>(StringCodec.UTF8).add("REPLY").add("OFF");
      client.async().dispatch(CommandType.CLIENT, new ArrayOutput<>(StringCodec.UTF8), arguments);
      client.async().incr(key);
      var observer = admin.connect(uri).sync();
      patiently().until(() -> "1".equals(observer.get(key)));
      observer.clientKill(KillArgs.Builder.id(id));
      // Commands keep their order, so once this one has arrived, so has any replay.
      patiently()
          .until(() ->
              client.async().set(key + ":end", "") != null && observer.exists(key + ":end") > 0);
      return observer.get(key);
    }
  }

  @Nested
  @EnabledIfEnvironmentVariable(named = "REDISLAB_TOPOLOGY", matches = "cluster")
  class WithCluster {
    @Test
    @SuppressWarnings("unchecked")
    void plainTemplateGarblesKeysUnlessItHasStringSerializer() {
      try (var shop = Shop.start("cluster")) {
        shop.awaitWrite();
        RedisTemplate<Object, Object> plain =
            shop.context().getBean("redisTemplate", RedisTemplate.class);
        var strings = shop.context().getBean(StringRedisTemplate.class);
        assertThat(plain.getKeySerializer()).isInstanceOf(JdkSerializationRedisSerializer.class);
        plain.opsForValue().set("test", "redis");
        byte[] garbled = HexFormat.of().parseHex("aced000574000474657374");
        assertThat(plain.execute((RedisCallback<Boolean>) c -> c.keyCommands().exists(garbled)))
            .isTrue();
        assertThat(strings.opsForValue().get("test")).isNull();

        plain.setKeySerializer(RedisSerializer.string());
        plain.setValueSerializer(RedisSerializer.string());
        assertThat(plain.opsForValue().get("test")).isNull();
        plain.opsForValue().set("test", "redis");
        assertThat(strings.opsForValue().get("test")).isEqualTo("redis");
      }
    }

    @Test
    void rejectingWhileDisconnectedFailsFirstCommand() throws Exception {
      // Without the profile "cluster", the service has that option.
      try (var shop = Shop.start("default", ClusterTest.WITHOUT_REFRESH)) {
        var redis = shop.context().getBean(StringRedisTemplate.class);
        if (BOOT >= 4) {
          assertThatThrownBy(() -> redis.hasKey("k")).hasStackTraceContaining("not connected");
        }
        shop.awaitWrite();
      }
    }

    @Test
    @Tag("real")
    void subscriberLeavesHungNode() throws Exception {
      try (var shop = Shop.start("cluster")) {
        var received = new CompletableFuture<Object>();
        var news = shop.subscribe((message, pattern) -> received.complete(message));
        try {
          var nodes = Lab.send("STATUS").stream().map(line -> line.split(" "));
          var byUse = nodes.collect(Collectors.partitioningBy(node -> subscribers(node[1]) > 0));
          Lab.send("FREEZE " + byUse.get(true).get(0)[0]);
          var publisher = connect(byUse.get(false).get(0)[1]).sync();
          var soon = patiently().atMost(Duration.ofSeconds(15));
          soon.until(() -> publisher.publish("news", "") >= 0 && received.isDone());
        } finally {
          news.destroy();
        }
      }
    }

    private long subscribers(String address) {
      return connect(address).sync().pubsubNumsub("news").get("news");
    }

    private StatefulRedisConnection<String, String> connect(String address) {
      String login = System.getenv("REDIS_USERNAME") + ":" + System.getenv("REDIS_PASSWORD");
      return admin.connect(RedisURI.create("redis://" + login + "@" + address));
    }

    @Test
    void adaptiveRefreshLeavesDeadMasterAndIsDefaultSinceBoot4() throws Exception {
      String adaptive = "--spring.data.redis.lettuce.cluster.refresh.adaptive=" + (BOOT < 4);
      try (var plain = Shop.startWithDefaults(ClusterTest.WITHOUT_REFRESH);
          var refreshing = Shop.startWithDefaults(with(ClusterTest.WITHOUT_REFRESH, adaptive))) {
        plain.awaitWrite();
        refreshing.awaitWrite();
        Lab.send("FAILOVER");
        refreshing.awaitWrite();
        if (BOOT >= 4) {
          plain.awaitWrite();
        } else {
          var failing = patiently().during(Duration.ofSeconds(35)); // longer than its rate limit
          failing.until(() -> plain.send("POST", Shop.VIEWS).equals("HTTP 500"));
        }
      }
    }
  }

  @Nested
  @EnabledIfEnvironmentVariable(named = "REDISLAB_TOPOLOGY", matches = "ring")
  class WithTwemproxy {
    @Test
    void defaultsCannotConnect() throws Exception {
      try (var shop = Shop.startWithDefaults(URL, TIMEOUT)) {
        assertThat(shop.send("POST", Shop.VIEWS)).isEqualTo("HTTP 500");
      }
    }

    @Test
    void profileTakesHostPortAndPasswordUnlessThereIsUrl() {
      String wrongPassword = "--spring.data.redis.password=wrong";
      String url = "--spring.data.redis.url=" + System.getenv("REDIS_URL");
      String[][] settings = {
        {"--REDIS_URL="}, {wrongPassword}, {"--REDIS_URL=", url, wrongPassword}
      };
      for (String[] arguments : settings) {
        try (var shop = Shop.start("twemproxy", arguments)) {
          shop.awaitWrite();
        }
      }
    }
  }

  private StatefulRedisConnection<String, String> sentinel() {
    return admin.connect(sentinelUri());
  }

  private static RedisURI sentinelUri() {
    String password = System.getenv("REDIS_SENTINEL_PASSWORD");
    return RedisURI.create("redis://:" + password + "@" + System.getenv("REDIS_SENTINELS"));
  }

  private static void send(
      StatefulRedisConnection<String, String> connection, CommandType command, String words) {
    var arguments = new CommandArgs<>(StringCodec.UTF8).addValues(List.of(words.split(" ")));
    connection.sync().dispatch(command, new ArrayOutput<>(StringCodec.UTF8), arguments);
  }

  private static String[] with(String[] arguments, String... more) {
    return Stream.concat(Stream.of(arguments), Stream.of(more)).toArray(String[]::new);
  }
}
