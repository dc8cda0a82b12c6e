package com.example.shop;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadPoolExecutor;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.data.redis.core.StringRedisTemplate;

/** Runs the service as a program of {@code benchmarks.clients}. Takes sentinel, cluster or url. */
final class Counter {
  private static final int CALLERS = 20;

  public static void main(String[] args) {
    String profile = args[0].equals("url") ? "default" : args[0];
    var shop = Shop.start(profile, "--spring.main.web-application-type=none");
    var redis = shop.context().getBean(StringRedisTemplate.class);
    shop.subscribe((message, pattern) -> System.out.println("news " + message));
    var callers = (ThreadPoolExecutor) Executors.newFixedThreadPool(CALLERS);
    callers.prestartAllCoreThreads();
    var keys = new BufferedReader(new InputStreamReader(System.in, UTF_8)).lines();
    keys.forEach(key -> callers.execute(() -> System.out.println(key + " " + count(redis, key))));
    System.exit(0);
  }

  private static String count(StringRedisTemplate redis, String key) {
    try {
      return String.valueOf(redis.opsForValue().increment(key));
    } catch (RuntimeException error) {
      Throwable cause = NestedExceptionUtils.getMostSpecificCause(error);
      return cause.getClass().getSimpleName() + ": " + cause.getMessage();
    }
  }
}
