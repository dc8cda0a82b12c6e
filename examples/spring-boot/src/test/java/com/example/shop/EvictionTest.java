package com.example.shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

/** Behind one URL, a price changes only if Redis has confirmed its eviction. */
@EnabledIfEnvironmentVariable(named = "REDISLAB_TOPOLOGY", matches = "sentinel")
class EvictionTest {
  @BeforeEach
  void reset() {
    Lab.send("RESET");
  }

  @Test
  void failedEvictionFailsTheUpdate() throws Exception {
    // Without its Reconnector, the first instance stays on the demoted master.
    try (var stuck = Shop.startWithout("reconnector");
        var other = Shop.start("default")) {
      for (String fault : new String[] {"LATENCY 1500", "PARTITION client", "SWITCHOVER"}) {
        stuck.awaitWrite();
        stuck.await("GET", "/apple", "3");
        Lab.send(fault);
        assertThat(stuck.send("PUT", "/apple?price=4")).as(fault).isEqualTo("HTTP 500");
        Lab.send("HEAL");
      }
      var products = stuck.context().getBean(Products.class);
      assertThatThrownBy(() -> products.setPrice("apple", 4)).hasStackTraceContaining("READONLY");

      other.await("PUT", "/apple?price=3", ""); // so the next read asks the database
      assertThat(stuck.send("GET", "/apple")).isEqualTo("3");
      assertThat(other.send("PUT", "/apple?price=5")).isEmpty();
      assertThat(other.send("GET", "/apple")).isEqualTo("5");
      stuck.await("GET", "/apple", "5");
    }
  }
}
