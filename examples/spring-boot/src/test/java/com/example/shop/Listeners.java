package com.example.shop;

import java.time.Duration;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.stream.MapRecord;
import org.springframework.data.redis.connection.stream.StreamOffset;
import org.springframework.data.redis.stream.StreamListener;
import org.springframework.data.redis.stream.StreamMessageListenerContainer;
import org.springframework.data.redis.stream.StreamMessageListenerContainer.StreamMessageListenerContainerOptions;
import org.springframework.data.redis.stream.StreamMessageListenerContainer.StreamReadRequest;

/** A stream listener that survives an idle stream and a failover. */
final class Listeners {
  static StreamMessageListenerContainer<?, ?> readOrders(
      RedisConnectionFactory connections,
      StreamListener<String, MapRecord<String, String, String>> listener) {
    var options = StreamMessageListenerContainerOptions.builder();
    options.pollTimeout(Duration.ofMillis(500)); // less than the command timeout
    var container = StreamMessageListenerContainer.create(connections, options.build());
    var request = StreamReadRequest.builder(StreamOffset.fromStart("orders"));
    container.register(request.cancelOnError(error -> false).build(), listener);
    container.start();
    return container;
  }
}
