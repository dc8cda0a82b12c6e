package localcache;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.Map;
import org.redisson.Redisson;
import org.redisson.api.options.LocalCachedMapOptions;
import org.redisson.api.options.LocalCachedMapOptions.ReconnectionStrategy;
import org.redisson.client.RedisException;
import org.redisson.config.Config;

/**
 * Prints a port, and gives each connection to it a Redisson client with a local cache.
 *
 * <p>A connection sends "URL SETTING TTL", and then lines of "KEY" to read or "KEY VALUE" to write.
 */
final class RedissonCache {
  void main() throws IOException {
    var server = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"));
    IO.println(server.getLocalPort());
    while (true) {
      var socket = server.accept();
      Thread.startVirtualThread(() -> serve(socket));
    }
  }

  private static void serve(Socket socket) {
    try (socket) {
      var in = new BufferedReader(new InputStreamReader(socket.getInputStream()));
      var out = new PrintStream(socket.getOutputStream(), true);
      var words = in.readLine().split(" ");
      var config = new Config();
      config.useSingleServer().setAddress(words[0]);
      var client = Redisson.create(config);
      try {
        var prices = client.getLocalCachedMap(options(words[1], Long.parseLong(words[2])));
        out.println("OK");
        for (var line = in.readLine(); line != null; line = in.readLine()) {
          out.println(execute(prices, line.split(" ")));
        }
      } finally {
        client.shutdown();
      }
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  private static LocalCachedMapOptions<String, String> options(String setting, long ttl) {
    var options = LocalCachedMapOptions.<String, String>name("prices");
    return switch (setting) {
      case "clear" -> options.reconnectionStrategy(ReconnectionStrategy.CLEAR);
      case "ttl" -> options.timeToLive(Duration.ofSeconds(ttl));
      default -> options;
    };
  }

  private static String execute(Map<String, String> prices, String[] words) {
    try {
      return words.length == 1 ? prices.get(words[0]) : prices.put(words[0], words[1]);
    } catch (RedisException error) {
      return "ERROR " + error.getClass().getSimpleName();
    }
  }
}
