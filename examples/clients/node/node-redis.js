// node node-redis.js sentinel|cluster|url default|recommended
// environment: node
import { createClient, createCluster, createSentinel } from "redis";
import { count, deployment, name, nodes, recommended, report, sentinels, url } from "./counter.js";

function recommendedOptions() {
  const commandOptions = { timeout: 1000, rejectInFlight: true };
  const connection = {
    pingInterval: 500, // or socketTimeout would close idle connections
    socket: { connectTimeout: 1000, socketTimeout: 1000, reconnectStrategy: 200 },
  };
  return {
    url: { commandOptions, ...connection },
    // No scanInterval: a short one blocks every command while a Sentinel hangs.
    sentinel: { commandOptions, sentinelClientOptions: connection },
    cluster: {
      commandOptions,
      defaults: connection,
      topologyRefreshOnReconnectionAttemptStrategy: 1000,
    },
  };
}

function create() {
  const options = recommended ? recommendedOptions() : undefined;
  if (deployment === "sentinel") {
    return createSentinel({ name, sentinelRootNodes: sentinels, ...options?.sentinel });
  }
  if (deployment === "cluster") {
    return createCluster({ rootNodes: nodes.map((socket) => ({ socket })), ...options?.cluster });
  }
  return createClient({ url, ...options?.url });
}

// Without a listener for errors, a lost connection would end the process.
const client = await create().on("error", console.error).connect();
const subscriber = await create().on("error", console.error).connect();
await subscriber.subscribe("news", report);

/** @param {string} key */
async function incrementOrReconnect(key) {
  try {
    return await client.incr(key);
  } catch (error) {
    if (`${error}`.includes("READONLY")) {
      client.destroy();
      await client.connect();
    }
    throw error;
  }
}

await count(recommended && deployment === "url" ? incrementOrReconnect : (key) => client.incr(key));
