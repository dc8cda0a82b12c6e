package com.example.shop;

import java.time.Duration;
import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;
import org.redisson.config.ReadMode;

/** Connects Redisson to the Sentinels. */
final class Locks {
  static RedissonClient connect(Duration ttl) {
    var config = new Config().setLockWatchdogTimeout(ttl.toMillis());
    config.setUsername(variable("REDIS_USERNAME")).setPassword(variable("REDIS_PASSWORD"));
    var servers = config.useSentinelServers().setMasterName(variable("REDIS_SERVICE"));
    servers.setSentinelPassword(variable("REDIS_SENTINEL_PASSWORD"));
    servers.setCheckSentinelsList(false); // or it insists on two Sentinels
    servers.setReadMode(ReadMode.MASTER); // or it reads from replicas, which lag
    for (String sentinel : variable("REDIS_SENTINELS").split(",")) {
      servers.addSentinelAddress("redis://" + sentinel);
    }
    return Redisson.create(config);
  }

  private static String variable(String name) {
    String value = System.getenv(name);
    return value == null || value.isEmpty() ? null : value;
  }
}
