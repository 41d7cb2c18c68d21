// Bare round trips to NATS: one client cannot read faster from a Steppe that asks its log first.
import { jetstreamManager } from "@nats-io/jetstream";
import { connect } from "@nats-io/transport-node";
import { startNats, startNatsCluster } from "@steppe/log/internal";
import { eventually } from "../../kit/api.ts";
import { SECONDS } from "./cases.ts";
import { STUCK_MS } from "./leader.ts";

const STREAM = "floor";

export const FLOORS: readonly { readonly row: string; measure(): Promise<number> }[] = [
  { row: "floor: NATS request and reply", measure: requestReply },
  { row: "floor: STREAM.INFO of three replicas, asked on their leader", measure: () => streamInfo(true) },
  { row: "floor: STREAM.INFO of three replicas, asked on a follower", measure: () => streamInfo(false) },
];

async function requestReply(): Promise<number> {
  await using server = await startNats();
  await using responder = await connect({ servers: server.url });
  responder.subscribe("echo", { callback: (_, message) => void message.respond() });
  await responder.flush();
  return await roundTrips(server.url, "echo");
}

async function streamInfo(onLeader: boolean): Promise<number> {
  await using cluster = await startNatsCluster(3, STREAM);
  await using connection = await connect({ servers: [...cluster.urls] });
  const leader = await eventually("the stream has a leader", STUCK_MS, async () => {
    const { streams } = await jetstreamManager(connection, { timeout: 1_000 });
    const name = (await streams.add({ name: STREAM, num_replicas: 3 })).cluster?.leader;
    if (!name) throw new Error("no leader yet");
    return name;
  });
  const url = cluster.urls.find((_, n) => (leader === `${STREAM}-${n + 1}`) === onLeader);
  if (url === undefined) throw new Error(`${leader} is none of the servers`);
  return await roundTrips(url, `$JS.API.STREAM.INFO.${STREAM}`);
}

/** In a second, one after the other. */
async function roundTrips(url: string, subject: string): Promise<number> {
  // Else the client captures a stack trace for each request.
  await using connection = await connect({ servers: url, noAsyncTraces: true });
  const perSecond = async (seconds: number) => {
    let count = 0;
    for (const end = performance.now() + seconds * 1000; performance.now() < end; count++) {
      await connection.request(subject);
    }
    return count / seconds;
  };
  await perSecond(1);
  return await perSecond(SECONDS);
}
