package counter;

import java.util.List;
import java.util.Scanner;
import java.util.function.ToLongFunction;

/** What the three programs share: their addresses and their loop. */
final class Counter {
  static final String URL = System.getenv("REDIS_URL");
  static final String SERVICE = System.getenv("REDIS_SERVICE");
  static final List<String> SENTINELS = List.of(System.getenv("REDIS_SENTINELS").split(","));
  static final List<String> NODES = List.of(System.getenv("REDIS_NODES").split(","));

  private Counter() {}

  /** Increments each key on standard input, and prints the count or the error. */
  static void count(ToLongFunction<String> increment) {
    for (var keys = new Scanner(System.in); keys.hasNextLine(); ) {
      try {
        System.out.println(increment.applyAsLong(keys.nextLine()));
      } catch (RuntimeException error) {
        String message = String.valueOf(error.getMessage()).replace('\n', ' ');
        System.out.println(error.getClass().getSimpleName() + ": " + message);
      }
    }
    System.exit(0);
  }
}
