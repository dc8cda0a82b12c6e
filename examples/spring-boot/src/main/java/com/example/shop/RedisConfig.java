package com.example.shop;

import io.lettuce.core.ClientOptions.DisconnectedBehavior;
import org.springframework.boot.data.redis.autoconfigure.LettuceClientOptionsBuilderCustomizer;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Profile;

/** Keeps Lettuce from resending a command after a reconnect, which could count a view twice. */
@Configuration
class RedisConfig {
  @Bean
  @Profile("!cluster") // there, it would reject the first command to each node
  LettuceClientOptionsBuilderCustomizer resendNothing() {
    return options -> options.disconnectedBehavior(DisconnectedBehavior.REJECT_COMMANDS);
  }
}
