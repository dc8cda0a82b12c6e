package com.example.shop;

import static com.example.shop.Shop.patiently;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;

/** Two workers with a Redisson client each. */
@EnabledIfEnvironmentVariable(named = "REDISLAB_TOPOLOGY", matches = "sentinel")
class LockTest {
  private static final Duration DEFAULT_TTL = Duration.ofSeconds(30);

  private final List<RedissonClient> clients = new ArrayList<>();

  @BeforeEach
  void reset() {
    Lab.send("RESET");
  }

  @AfterEach
  void disconnect() {
    clients.forEach(client -> client.shutdown(0, 1, TimeUnit.SECONDS));
  }

  @Test
  void watchdogRenewsLockUnlessItHasLeaseTime() {
    var ttl = Duration.ofSeconds(3);
    RedissonClient alice = worker(ttl);
    RedissonClient bob = worker(ttl);
    alice.getLock("watched").lock(); // the watchdog renews this one
    alice.getLock("leased").lock(3, TimeUnit.SECONDS);
    patiently().during(ttl.plusSeconds(1)).until(bob.getLock("watched")::isLocked);
    assertThat(bob.getLock("leased").tryLock()).isTrue();
  }

  @Test
  void lockFailsUnlessReplicaConfirmsIt() {
    RLock lock = worker(DEFAULT_TTL).getLock("job");
    Lab.send("PARTITION replicas");
    assertThatThrownBy(lock::lock).hasStackTraceContaining("None of slaves were synced");
  }

  @Test
  void lockSurvivesFailoverMuchShorterThanItsTtl() {
    RLock alice = worker(DEFAULT_TTL).getLock("job");
    alice.lock();
    Lab.send("FAILOVER");
    assertThat(worker(DEFAULT_TTL).getLock("job").tryLock()).isFalse();
    patiently().until(alice::isHeldByCurrentThread);
  }

  @Test
  void lockExpiresInLongerFailover() {
    var ttl = Duration.ofSeconds(1); // less than Sentinel's timeout
    RLock alice = worker(ttl).getLock("job");
    RLock bob = worker(DEFAULT_TTL).getLock("job");
    alice.lock();
    Lab.send("FAILOVER NOWAIT"); // kills the master, and leaves the rest to Sentinel
    patiently().until(bob::tryLock);
    assertThatThrownBy(alice::unlock).isInstanceOf(IllegalMonitorStateException.class);
  }

  private RedissonClient worker(Duration ttl) {
    RedissonClient client = Locks.connect(ttl);
    clients.add(client);
    return client;
  }
}
