package com.example.shop;

import static com.example.shop.Shop.patiently;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.redisson.config.Config;
import org.redisson.config.ReadMode;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.session.Session;
import org.springframework.session.SessionRepository;
import org.springframework.session.data.redis.RedisIndexedSessionRepository;
import org.springframework.session.events.SessionExpiredEvent;

/** What the guide says about Actuator, Spring Session and Redisson. It needs their starters. */
class OtherLibrariesTest {
  private static final String EVENTS = "notify-keyspace-events";

  @BeforeEach
  void reset() {
    Lab.send("RESET");
  }

  @Test
  void healthFollowsRedisButTheProbesDoNot() throws Exception {
    try (var shop = Shop.start("default");
        var without = Shop.start("default", "--management.health.redis.enabled=false")) {
      shop.await("GET", "/actuator/health", ".*UP.*");
      Lab.send("PARTITION client");
      shop.await("GET", "/actuator/health", "HTTP 503");
      assertThat(shop.send("GET", "/actuator/health/liveness")).contains("UP");
      assertThat(shop.send("GET", "/actuator/health/readiness")).contains("UP");
      assertThat(without.send("GET", "/actuator/health")).contains("UP");
    }
  }

  @Test
  void sessionsExpireSilentlyUnlessTheNewMasterSendsEvents() {
    try (var shop = Shop.start("sentinel", "--spring.session.data.redis.repository-type=indexed")) {
      var expired = new CopyOnWriteArrayList<String>();
      shop.context()
          .addApplicationListener(event -> {
            if (event instanceof SessionExpiredEvent session) {
              expired.add(session.getSessionId());
            }
          });
      var sessions = shop.context().getBean(RedisIndexedSessionRepository.class);
      String before = saveBriefSession(sessions);
      patiently().until(() -> expired.contains(before));

      Lab.replaceMaster("FREEZE");
      shop.awaitWrite();
      String silent = saveBriefSession(sessions);
      patiently().during(Duration.ofSeconds(5)).until(() -> !expired.contains(silent));

      try (var redis = shop.context().getBean(RedisConnectionFactory.class).getConnection()) {
        assertThat(redis.serverCommands().getConfig(EVENTS).getProperty(EVENTS)).isEmpty();
        redis.serverCommands().setConfig(EVENTS, "Egx");
      }
      String after = saveBriefSession(sessions);
      patiently().until(() -> expired.contains(after));
    }
  }

  @Test
  void redissonReadsFromReplicasByDefault() {
    assertThat(new Config().useSentinelServers().getReadMode()).isEqualTo(ReadMode.SLAVE);
  }

  @Test
  void outageShorterThanTheTtlLosesTheLock() throws Exception {
    var ttl = Duration.ofSeconds(9);
    var alice = Locks.connect(ttl);
    var bob = Locks.connect(ttl);
    try {
      var lock = alice.getLock("job");
      lock.lock();
      patiently().until(() -> lock.remainTimeToLive() < 7000); // it's renewed at 6000
      Lab.send("PARTITION client");
      Thread.sleep(7500);
      Lab.send("HEAL");
      patiently().until(bob.getLock("job")::tryLock);
    } finally {
      alice.shutdown();
      bob.shutdown();
    }
  }

  private static <S extends Session> String saveBriefSession(SessionRepository<S> sessions) {
    S session = sessions.createSession();
    session.setMaxInactiveInterval(Duration.ofSeconds(1));
    sessions.save(session);
    return session.getId();
  }
}
