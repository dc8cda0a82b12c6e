package com.example.shop;

import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.boot.cache.autoconfigure.RedisCacheManagerBuilderCustomizer;
import org.springframework.cache.annotation.CachingConfigurer;
import org.springframework.cache.interceptor.CacheErrorHandler;
import org.springframework.cache.interceptor.LoggingCacheErrorHandler;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Role;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.connection.RedisConnectionFactory;

/** Keeps a failure of the cache from failing a request, and a request from overtaking an evict. */
@Configuration
@Role(BeanDefinition.ROLE_INFRASTRUCTURE) // avoids a warning at startup
class CacheConfig implements CachingConfigurer {
  @Override
  public CacheErrorHandler errorHandler() {
    return new LoggingCacheErrorHandler(true); // with the cause
  }

  @Bean
  RedisCacheManagerBuilderCustomizer immediateWrites(RedisConnectionFactory connections) {
    var writer = RedisCacheWriter.create(connections, config -> config.immediateWrites());
    return cacheManager -> cacheManager.cacheWriter(writer);
  }
}
