package com.example.shop;

import io.lettuce.core.AbstractRedisClient;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.MaintNotificationsConfig;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.TimeoutOptions;
import io.lettuce.core.protocol.ProtocolVersion;
import java.time.Duration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Profile;
import org.springframework.core.env.Environment;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/** Connects without HELLO and CLIENT, on which twemproxy hangs up. No property does that. */
@Configuration
@Profile("twemproxy")
class TwemproxyConfig {
  @Bean
  LettuceConnectionFactory connections(Environment settings) {
    return new LettuceConnectionFactory() {
      @Override
      protected AbstractRedisClient createClient() {
        var uri = proxyAddress(settings);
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

  /** As in Spring's own client, a URL overrides the host, the port and the password. */
  private static RedisURI proxyAddress(Environment settings) {
    String url = settings.resolvePlaceholders("${spring.data.redis.url:${REDIS_URL:}}");
    if (!url.isEmpty()) {
      return RedisURI.create(url);
    }
    String host = settings.getProperty("spring.data.redis.host", "localhost");
    int port = settings.getProperty("spring.data.redis.port", Integer.class, 6379);
    String password = settings.getProperty("spring.data.redis.password", "");
    var uri = RedisURI.Builder.redis(host, port);
    uri.withSsl(settings.getProperty("spring.data.redis.ssl.enabled", Boolean.class, false));
    if (!password.isEmpty()) {
      uri.withPassword(password.toCharArray());
    }
    return uri.build();
  }
}
