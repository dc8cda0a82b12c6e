package com.example.shop;

import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.cache.annotation.CachingConfigurer;
import org.springframework.cache.interceptor.CacheErrorHandler;
import org.springframework.cache.interceptor.LoggingCacheErrorHandler;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Role;

/** Logs a failure of the cache and calls the method, instead of failing the request. */
@Configuration
@Role(BeanDefinition.ROLE_INFRASTRUCTURE) // avoids a warning at startup
class CacheErrors implements CachingConfigurer {
  @Override
  public CacheErrorHandler errorHandler() {
    return new LoggingCacheErrorHandler();
  }
}
