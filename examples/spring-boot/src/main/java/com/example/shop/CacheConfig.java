package com.example.shop;

import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.boot.cache.autoconfigure.RedisCacheManagerBuilderCustomizer;
import org.springframework.cache.Cache;
import org.springframework.cache.annotation.CachingConfigurer;
import org.springframework.cache.interceptor.CacheErrorHandler;
import org.springframework.cache.interceptor.LoggingCacheErrorHandler;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Role;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.connection.RedisConnectionFactory;

/** Lets a read survive a failure of the cache, but never hides a failed eviction. */
@Configuration
@Role(BeanDefinition.ROLE_INFRASTRUCTURE) // avoids a warning at startup
class CacheConfig implements CachingConfigurer {
  @Override
  public CacheErrorHandler errorHandler() {
    return new LoggingCacheErrorHandler(true) { // with the cause
      @Override
      public void handleCacheEvictError(RuntimeException error, Cache cache, Object key) {
        throw error;
      }

      @Override
      public void handleCacheClearError(RuntimeException error, Cache cache) {
        throw error;
      }
    };
  }

  @Bean
  RedisCacheManagerBuilderCustomizer immediateWrites(RedisConnectionFactory connections) {
    var writer = RedisCacheWriter.create(connections, config -> config.immediateWrites());
    return cacheManager -> cacheManager.cacheWriter(writer);
  }
}
