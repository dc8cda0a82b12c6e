package counter;

import java.util.List;
import java.util.Scanner;
import java.util.concurrent.Executors;
import java.util.function.ToLongFunction;

/** What the three programs share: their addresses and their loop. */
final class Counter {
  static final String URL = System.getenv("REDIS_URL");
  static final String SERVICE = System.getenv("REDIS_SERVICE");
  static final List<String> SENTINELS = List.of(System.getenv("REDIS_SENTINELS").split(","));
  static final List<String> NODES = List.of(System.getenv("REDIS_NODES").split(","));

  private Counter() {}

  /** Increments each key on standard input, and prints it with its count or its error. */
  static void count(ToLongFunction<String> increment) {
    try (var callers = Executors.newFixedThreadPool(20)) {
      for (var keys = new Scanner(System.in); keys.hasNextLine(); ) {
        String key = keys.nextLine();
        callers.execute(() -> IO.println(key + " " + result(increment, key)));
      }
    }
    System.exit(0); // the clients' threads would keep running
  }

  static void report(String message) {
    IO.println("news " + message);
  }

  private static String result(ToLongFunction<String> increment, String key) {
    try {
      return String.valueOf(increment.applyAsLong(key));
    } catch (RuntimeException error) {
      String message = String.valueOf(error.getMessage()).replace('\n', ' ');
      return error.getClass().getSimpleName() + ": " + message;
    }
  }
}
