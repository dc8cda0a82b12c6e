package com.example.shop;

import io.lettuce.core.ReadFrom;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.autoconfigure.data.redis.LettuceClientConfigurationBuilderCustomizer;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Profile;

/** Replaces the example's class on Spring Boot 2.7, which has no property for ReadFrom. */
@Configuration
class RedisConfig {
  @Bean
  @ConditionalOnProperty(name = "spring.redis.lettuce.read-from", havingValue = "upstream")
  LettuceClientConfigurationBuilderCustomizer readFromMaster() {
    return client -> client.readFrom(ReadFrom.UPSTREAM);
  }

  @Bean
  @Profile("replicas")
  LettuceClientConfigurationBuilderCustomizer readFromReplicas() {
    return client -> client.readFrom(ReadFrom.REPLICA_PREFERRED);
  }
}
