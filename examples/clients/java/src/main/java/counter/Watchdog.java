package counter;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.lettuce.core.RedisException;
import io.lettuce.core.protocol.CommandHandler;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import java.util.concurrent.Future;

/** Closes a connection that doesn't answer, or answers READONLY, so that Lettuce reconnects. */
final class Watchdog extends ChannelDuplexHandler {
  private Future<?> deadline;

  @Override
  public void write(ChannelHandlerContext context, Object request, ChannelPromise promise) {
    if (deadline == null || deadline.isCancelled()) {
      deadline = context.executor().schedule(() -> context.close(), 1, SECONDS);
    }
    context.write(request, promise);
  }

  @Override
  public void channelRead(ChannelHandlerContext context, Object reply) {
    if (deadline != null) {
      deadline.cancel(false);
    }
    var bytes = (ByteBuf) reply;
    var start = bytes.toString(bytes.readerIndex(), Math.min(9, bytes.readableBytes()), US_ASCII);
    context.fireChannelRead(reply);
    if (start.equals("-READONLY")) {
      context.close();
    }
  }

  @Override
  public void channelInactive(ChannelHandlerContext context) {
    // Lettuce would resend the unanswered commands, which may have run.
    for (var command : context.pipeline().get(CommandHandler.class).drainQueue()) {
      command.completeExceptionally(new RedisException("Connection closed"));
    }
    context.fireChannelInactive();
  }
}
