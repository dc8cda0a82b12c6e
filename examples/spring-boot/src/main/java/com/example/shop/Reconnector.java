package com.example.shop;

import io.lettuce.core.RedisReadOnlyException;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.StatusOutput;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.pubsub.PubSubCommandHandler;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.Delay;
import io.lettuce.core.resource.NettyCustomizer;
import io.netty.channel.Channel;
import io.netty.channel.group.ChannelGroup;
import io.netty.channel.group.DefaultChannelGroup;
import io.netty.util.concurrent.GlobalEventExecutor;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.data.redis.autoconfigure.ClientResourcesBuilderCustomizer;
import org.springframework.dao.DataAccessException;
import org.springframework.dao.QueryTimeoutException;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

/** Closes the sockets to a hung or demoted server, so that Lettuce looks for the master again. */
@Component
@EnableScheduling // with slow jobs of your own, raise spring.task.scheduling.pool.size
class Reconnector implements ClientResourcesBuilderCustomizer, NettyCustomizer {
  private final ChannelGroup sockets = new DefaultChannelGroup(GlobalEventExecutor.INSTANCE);
  private final ObjectProvider<LettuceConnectionFactory> factory; // is built after this bean
  private int failures;

  Reconnector(ObjectProvider<LettuceConnectionFactory> factory) {
    this.factory = factory;
  }

  @Override
  public void customize(ClientResources.Builder resources) {
    // By default, the pause between two attempts grows to 30 seconds.
    var delay = Delay.exponential(Duration.ZERO, Duration.ofSeconds(1), 2, TimeUnit.MILLISECONDS);
    resources.reconnectDelay(delay).nettyCustomizer(this);
  }

  @Override
  public void afterChannelInitialized(Channel socket) {
    sockets.add(socket);
  }

  @Scheduled(fixedDelay = 1000)
  void probeMaster() {
    if (factory.getObject().isClusterAware()) {
      return; // the slot map's refresh finds a new master
    }
    try {
      new StringRedisTemplate(factory.getObject()).delete("probe"); // a write that stores nothing
      failures = 0;
    } catch (DataAccessException error) {
      boolean isDemoted = error.getCause() instanceof RedisReadOnlyException;
      if (isDemoted || (error instanceof QueryTimeoutException && ++failures == 2)) {
        failures = 0;
        sockets.close();
      }
    }
  }

  @Scheduled(fixedDelay = 1000)
  void pingSubscribers() {
    for (Channel socket : sockets) {
      if (socket.isActive() && socket.pipeline().get(PubSubCommandHandler.class) != null) {
        var output = new StatusOutput<>(StringCodec.UTF8);
        var ping = new AsyncCommand<>(new Command<>(CommandType.PING, output));
        socket.writeAndFlush(ping);
        ping.orTimeout(3, TimeUnit.SECONDS)
            .whenComplete((reply, error) -> {
              if (error instanceof TimeoutException) {
                socket.close();
              }
            });
      }
    }
  }
}
