// What the operator of a NATS cluster does by hand, for servers that run their own. The connection to the system account
// is called `system`; the other one is to the account that has the region's streams.
import { jetstreamManager } from "@nats-io/jetstream";
import type { NatsConnection } from "@nats-io/nats-core";
import { JetStreamRefusal, LEADER_ELECTED, parse } from "./jetstream-api.ts";
import { logStreams } from "./region-logs.ts";
import { regionNames } from "./region-name.ts";

/** A cluster without a leader answers nothing, and a server that is stopping must not wait for one. */
const STEP_DOWN_MS = 1000;
const REMOVE_MS = 5000;
const NOT_A_MEMBER = 10044;

/** Has another node lead the region's log, if the connection's own node does. Resolves with that node's name. */
export async function stepDownFromLog(connection: NatsConnection, region: string): Promise<string | undefined> {
  const manager = await jetstreamManager(connection, { checkAPI: false, timeout: STEP_DOWN_MS });
  let successor: string | undefined;
  for (const stream of await logStreams(manager, regionNames(region))) {
    const { cluster } = await manager.streams.info(stream);
    if (cluster?.leader !== connection.info?.server_name) continue;
    const elected = connection.subscribe(LEADER_ELECTED + stream, { max: 1, timeout: STEP_DOWN_MS });
    await request(connection, `$JS.API.STREAM.LEADER.STEPDOWN.${stream}`, {}, STEP_DOWN_MS);
    for await (const advisory of elected) successor = advisory.json<{ leader: string }>().leader;
  }
  return successor;
}

/** Has another node lead the cluster itself, if the connection's own node does. */
export async function stepDownFromCluster(system: NatsConnection): Promise<void> {
  const { server_id: id, server_name: name } = system.info ?? {};
  type Reply = { data?: { meta_cluster?: { leader?: string } } };
  const { data } = await request<Reply>(system, `$SYS.REQ.SERVER.${id}.JSZ`, {}, STEP_DOWN_MS);
  if (data?.meta_cluster?.leader === name) await request(system, "$JS.API.META.LEADER.STEPDOWN", {}, STEP_DOWN_MS);
}

/**
 * Removes a node from the cluster; NATS then moves its replicas to another. False when there is no such node. `node` is
 * its name, or its peer ID: nodes that have restarted since it died know it only by that.
 */
export async function removeNode(system: NatsConnection, node: string): Promise<boolean> {
  for (const body of [{ peer: node }, { peer_id: node }]) {
    try {
      await request(system, "$JS.API.SERVER.REMOVE", body, REMOVE_MS);
      return true;
    } catch (error) {
      if (!(error instanceof JetStreamRefusal && error.code === NOT_A_MEMBER)) throw error;
    }
  }
  return false;
}

async function request<T>(connection: NatsConnection, subject: string, body: object, timeout: number): Promise<T> {
  return parse<T>({ message: await connection.request(subject, JSON.stringify(body), { timeout }), repeated: false });
}
