package com.example.shop;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.springframework.beans.factory.support.BeanDefinitionRegistry;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.data.redis.connection.MessageListener;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.listener.ChannelTopic;
import org.springframework.data.redis.listener.RedisMessageListenerContainer;

/** The running service. A test starts its own, so that no connection outlives the test's faults. */
record Shop(ConfigurableApplicationContext context) implements AutoCloseable {
  // The hash tag {b} puts the key on a cluster's first master, which is the one that faults hit.
  static final String VIEWS = "/%7Bb%7D/views";

  private static final HttpClient HTTP = HttpClient.newHttpClient();
  private static final String[] QUIET = {
    "--server.port=0",
    "--server.address=127.0.0.1",
    "--server.shutdown=immediate",
    "--spring.main.banner-mode=off",
    "--logging.level.root=off",
  };

  /** Starts the service as it is. */
  static Shop start(String profile, String... arguments) {
    return run(new SpringApplicationBuilder().profiles(profile), beans -> {}, arguments);
  }

  /** Starts it for one URL, and without one of its beans. */
  static Shop startWithout(String bean) {
    return run(new SpringApplicationBuilder(), beans -> beans.removeBeanDefinition(bean));
  }

  /** Starts it as most tutorials would: with only these properties, and none of our fixes. */
  static Shop startWithDefaults(String... arguments) {
    var builder =
        new SpringApplicationBuilder()
            .properties("spring.config.name=none", "spring.cache.type=redis");
    var fixes = List.of("cacheConfig", "immediateWrites", "resendNothing", "reconnector");
    return run(
        builder,
        beans ->
            fixes.stream()
                .filter(beans::containsBeanDefinition)
                .forEach(beans::removeBeanDefinition),
        arguments);
  }

  private static Shop run(
      SpringApplicationBuilder builder, Consumer<BeanDefinitionRegistry> edit, String... more) {
    builder.initializers(context ->
        context.addBeanFactoryPostProcessor(b -> edit.accept((BeanDefinitionRegistry) b)));
    var arguments = Stream.concat(Stream.of(QUIET), Stream.of(more)).toArray(String[]::new);
    return new Shop(builder.sources(ShopApplication.class).run(arguments));
  }

  /** Returns the body of a response, or its status if that isn't 200. Waits up to five seconds. */
  String send(String method, String path) throws IOException, InterruptedException {
    String port = context.getEnvironment().getProperty("local.server.port");
    var request = HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path));
    request.method(method, HttpRequest.BodyPublishers.noBody()).timeout(Duration.ofSeconds(5));
    var response = HTTP.send(request.build(), HttpResponse.BodyHandlers.ofString());
    return response.statusCode() == 200 ? response.body() : "HTTP " + response.statusCode();
  }

  /** Repeats a request until the response matches a pattern, and returns that response. */
  String await(String method, String path, String pattern) {
    return patiently().until(() -> send(method, path), response -> response.matches(pattern));
  }

  /** Counts a view, as soon as that works. */
  long awaitWrite() {
    return Long.parseLong(await("POST", VIEWS, "\\d+"));
  }

  /** Subscribes to the channel "news". */
  RedisMessageListenerContainer subscribe(MessageListener listener) {
    var container = new RedisMessageListenerContainer();
    container.setConnectionFactory(context.getBean(RedisConnectionFactory.class));
    container.addMessageListener(listener, new ChannelTopic("news"));
    container.afterPropertiesSet();
    container.start();
    return container;
  }

  /** Waits through the errors of a failover. */
  static ConditionFactory patiently() {
    return Awaitility.await().atMost(Duration.ofMinutes(1)).ignoreExceptions().pollInSameThread();
  }

  @Override
  public void close() {
    context.close();
  }
}
