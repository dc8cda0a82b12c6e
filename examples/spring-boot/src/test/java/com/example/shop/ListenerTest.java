package com.example.shop;

import static com.example.shop.Shop.patiently;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import org.springframework.dao.QueryTimeoutException;
import org.springframework.data.redis.core.StringRedisTemplate;

@EnabledIfEnvironmentVariable(named = "REDISLAB_TOPOLOGY", matches = "sentinel")
class ListenerTest {
  @Test
  void listenersLeaveHungMaster() throws Exception {
    Lab.send("RESET");
    try (var shop = Shop.start("sentinel")) {
      shop.awaitWrite();
      var redis = shop.context().getBean(StringRedisTemplate.class);
      var connections = redis.getConnectionFactory();
      var received = new CopyOnWriteArrayList<String>();
      var news = shop.subscribe((message, pattern) -> received.add("news"));
      var orders = Listeners.readOrders(connections, order -> received.add("order"));
      try {
        assertThatThrownBy(() -> redis.opsForList().leftPop("jobs", Duration.ofSeconds(3)))
            .isInstanceOf(QueryTimeoutException.class);
        Lab.replaceMaster("FREEZE");
        shop.awaitWrite();
        redis.opsForStream().add("orders", Map.of("name", "apple"));
        patiently().until(() -> received.contains("order"));
        patiently()
            .until(() -> {
              redis.convertAndSend("news", "");
              return received.contains("news");
            });
      } finally {
        orders.stop();
        news.destroy();
      }
    }
  }
}
