package com.example.shop;

import io.lettuce.core.AbstractRedisClient;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.MaintNotificationsConfig;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.TimeoutOptions;
import io.lettuce.core.protocol.ProtocolVersion;
import java.time.Duration;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Profile;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/** Connects without HELLO and CLIENT, on which twemproxy hangs up. No property does that. */
@Configuration
@Profile("twemproxy")
class TwemproxyConfig {
  @Bean
  LettuceConnectionFactory connections(@Value("${REDIS_URL}") String url) {
    return new LettuceConnectionFactory() {
      @Override
      protected AbstractRedisClient createClient() {
        var uri = RedisURI.create(url);
        uri.setTimeout(Duration.ofSeconds(1));
        uri.setLibraryName(""); // no CLIENT SETINFO
        uri.setLibraryVersion("");
        var options = ClientOptions.builder();
        options.timeoutOptions(TimeoutOptions.enabled());
        options.protocolVersion(ProtocolVersion.RESP2); // no HELLO
        options.maintNotificationsConfig(MaintNotificationsConfig.disabled());
        var client = RedisClient.create(uri);
        client.setOptions(options.build());
        return client;
      }
    };
  }
}
