package com.example.shop;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.Caching;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.stereotype.Service;

/** Prices, which Redis only caches, and view counts, which only Redis has. */
@Service
class Products {
  private final Map<String, Integer> database = new ConcurrentHashMap<>(Map.of("apple", 3));
  private final StringRedisTemplate redis;

  Products(StringRedisTemplate redis) {
    this.redis = redis;
  }

  @Cacheable("prices")
  public Integer price(String name) {
    return database.get(name);
  }

  @Caching(
      evict = {
        @CacheEvict(cacheNames = "prices", key = "#name", beforeInvocation = true),
        @CacheEvict(cacheNames = "prices", key = "#name")
      })
  public void setPrice(String name, int price) {
    database.put(name, price);
  }

  public Long countView(String name) {
    return redis.opsForValue().increment("views:" + name);
  }
}
