package com.example.shop;

import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import java.time.Duration;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.ActiveProfiles;

@SpringBootTest
@ActiveProfiles("sentinel")
@EnabledIfEnvironmentVariable(named = "REDISLAB_TOPOLOGY", matches = "sentinel")
class FailoverTest {
  @Autowired Products products;

  @BeforeEach
  void reset() {
    Lab.send("RESET");
  }

  @Test
  @DirtiesContext // or the next test inherits this client
  void leavesHungMaster() {
    var name = "{b}apple"; // in a cluster, this hash tag is on the master that hangs
    var patiently = await().atMost(Duration.ofMinutes(1)).ignoreExceptions();
    patiently.until(() -> products.countView(name) > 0);
    Lab.send("FREEZE");
    assertThatThrownBy(() -> products.countView(name)); // or the fault has missed the key
    Lab.send("PARTITION master"); // a replica takes over, and the old master still hangs
    patiently.until(() -> products.countView(name) > 0);
  }
}
