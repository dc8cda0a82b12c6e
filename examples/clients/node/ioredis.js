// node ioredis.js sentinel|cluster|url default|recommended
// environment: node
import { Cluster, Redis } from "ioredis";
import { count, deployment, name, nodes, recommended, report, sentinels, url } from "./counter.js";

function recommendedOptions() {
  return {
    commandTimeout: 1000,
    connectTimeout: 1000,
    sentinelCommandTimeout: 1000,
    socketTimeout: 1000, // closes a connection that doesn't answer
    // A Cluster can still apply a write twice, unless it has retryDelayOnFailover: 0.
    autoResendUnfulfilledCommands: false,
    // A replica has refused the write, so it's safe to reconnect and resend.
    reconnectOnError: (/** @type {Error} */ error) =>
      error.message.startsWith("READONLY") ? 2 : false,
  };
}

function connect() {
  const options = recommended ? recommendedOptions() : {};
  if (deployment === "sentinel") return new Redis({ sentinels, name, ...options });
  if (deployment === "cluster") return new Cluster(nodes, { redisOptions: options });
  return new Redis(url, options);
}

const client = connect().on("error", console.error);
const subscriber = connect().on("error", console.error);
subscriber.on("message", (_channel, message) => report(message));
await subscriber.subscribe("news");
await count((key) => client.incr(key));
