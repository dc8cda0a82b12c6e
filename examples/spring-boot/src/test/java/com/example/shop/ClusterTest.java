package com.example.shop;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

@EnabledIfEnvironmentVariable(named = "REDISLAB_TOPOLOGY", matches = "cluster")
class ClusterTest {
  static final String[] WITHOUT_REFRESH = {
    "--spring.data.redis.cluster.nodes=${REDIS_NODES}",
    "--spring.data.redis.username=${REDIS_USERNAME}",
    "--spring.data.redis.password=${REDIS_PASSWORD}",
    "--spring.data.redis.timeout=1s",
  };

  @BeforeEach
  void reset() {
    Lab.send("RESET");
  }

  @Test
  void onlyPeriodicRefreshLeavesHungMaster() throws Exception {
    try (var stale = Shop.startWithDefaults(WITHOUT_REFRESH);
        var fixed = Shop.start("cluster")) {
      stale.awaitWrite();
      fixed.awaitWrite();
      Lab.send("FREEZE");
      assertThat(fixed.send("POST", Shop.VIEWS)).isEqualTo("HTTP 500"); // the key is on that master
      assertThat(Lab.wasMet("freeze")).isTrue();
      Lab.send("PARTITION master"); // a replica takes over
      fixed.awaitWrite();
      for (int attempt = 0; attempt < 3; attempt++) {
        assertThat(stale.send("POST", Shop.VIEWS)).isEqualTo("HTTP 500");
      }
      System.out.println("With the defaults, the slot map still points to the hung master.");
    }
  }
}
