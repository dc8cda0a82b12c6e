package com.example.shop;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.awaitility.Awaitility.await;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.net.Socket;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** The control port of {@code redislab up}. Copy this class into your own tests. */
final class Lab {
  private Lab() {}

  /** Sends a command such as FAILOVER, and returns the reply's lines once it has taken effect. */
  static List<String> send(String command) {
    String url = System.getenv("REDISLAB_CONTROL_URL");
    if (url == null) {
      throw new IllegalStateException("run the tests with: redislab up -- mvn test");
    }
    URI control = URI.create(url);
    try (var socket = new Socket(control.getHost(), control.getPort())) {
      socket.getOutputStream().write((command + "\r\n").getBytes(UTF_8));
      var reply = new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8));
      String first = reply.readLine();
      if (first == null || first.startsWith("-")) {
        throw new IllegalStateException(command + ": " + first);
      }
      var lines = new ArrayList<String>();
      while (first.startsWith("*") && lines.size() < Integer.parseInt(first.substring(1))) {
        lines.add(reply.readLine().substring(1));
      }
      return lines;
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  /** Sends a fault such as FREEZE, cuts that master off, and waits for its successor. */
  static void replaceMaster(String fault) {
    List<String> before = masters();
    send(fault);
    send("PARTITION master");
    await().atMost(Duration.ofMinutes(1)).until(() -> !masters().equals(before));
  }

  /** Returns whether a client has run into a fault, such as "freeze". */
  static boolean wasMet(String fault) {
    return send("COUNTS").stream().anyMatch(line -> line.matches(fault + " .*\\bmet=1\\b.*"));
  }

  private static List<String> masters() {
    var lines = send("STATUS").stream().filter(line -> line.endsWith(" master"));
    return lines.map(line -> line.split(" ")[0]).toList();
  }
}
