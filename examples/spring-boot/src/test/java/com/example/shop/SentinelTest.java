package com.example.shop;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.net.http.HttpTimeoutException;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

@EnabledIfEnvironmentVariable(named = "REDISLAB_TOPOLOGY", matches = "sentinel")
class SentinelTest {
  static final String[] ADDRESSES = {
    "--spring.data.redis.username=${REDIS_USERNAME}",
    "--spring.data.redis.password=${REDIS_PASSWORD}",
    "--spring.data.redis.sentinel.master=${REDIS_SERVICE}",
    "--spring.data.redis.sentinel.nodes=${REDIS_SENTINELS}",
    "--spring.data.redis.sentinel.password=${REDIS_SENTINEL_PASSWORD}",
  };

  @BeforeEach
  void reset() {
    Lab.send("RESET");
  }

  @Test
  void withDefaultsRequestsHangWithTheMaster() {
    try (var shop = Shop.startWithDefaults(ADDRESSES)) {
      shop.awaitWrite();
      Lab.replaceMaster("FREEZE");
      assertThatThrownBy(() -> shop.send("POST", Shop.VIEWS))
          .isInstanceOf(HttpTimeoutException.class);
      System.out.println("With the defaults, a request hangs although Redis has a new master.");
    }
  }

  @Test
  void withDefaultsCacheErrorsFailRequests() {
    String[] properties = {
      "--spring.data.redis.url=${REDIS_URL}", "--spring.data.redis.timeout=1s"
    };
    try (var shop = Shop.startWithDefaults(properties)) {
      shop.await("GET", "/apple", "3");
      Lab.send("PARTITION client");
      shop.await("GET", "/apple", "HTTP 500");
      System.out.println("With the defaults, a cache outage takes the service down.");
    }
  }
}
