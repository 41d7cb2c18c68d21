// The cluster on which the tours call the API, and clients whose traffic is recorded.
import { Client } from "@steppe/api-client";
import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { NO_READ_REPLICAS } from "../../support/no-read-replicas.ts";
import { type Exchange, recordingProxy } from "./proxy.ts";

/** What a tour needs that runs against Nomad too. */
export interface Site extends AsyncDisposable {
  readonly isSteppe: boolean;
  /** At the server of `us`, with a management token. */
  readonly client: Client;
  /** At the node agent of `us`. */
  readonly nodeClient: Client;
  readonly nodeId: string;
}

export interface World extends Site {
  readonly cluster: Cluster;
  readonly exchanges: readonly Exchange[];
}

export async function startWorld(): Promise<World> {
  await using stack = new AsyncDisposableStack();
  const cluster = await Cluster.start({
    // A singleton needs a third voter.
    regions: ["us", "eu", { name: "ap", clients: 0 }],
    natsNodes: 0,
    acl: true,
    logFolder: false,
    config: ({ id, role }) => ({
      ...(!id.startsWith("us/") && NO_READ_REPLICAS),
      enable_debug: true,
      telemetry: { prometheus_metrics: true },
      ...(role === "server" && { server: { oidc_issuer: "https://steppe.test" } }),
    }),
  });
  stack.defer(() => cluster.close());
  const exchanges: Exchange[] = [];
  const clientAt = async (id: string) => {
    const { address } = stack.use(await recordingProxy(cluster.process(id).directHttp, exchanges));
    return new Client({ address, token: cluster.token, env: {} });
  };
  const [client, nodeClient] = [await clientAt("us/server-1"), await clientAt("us/client-1")];
  const nodeId = first(await cluster.api.nodes.list()).ID;
  const kept = stack.move();
  return {
    isSteppe: true,
    cluster,
    client,
    nodeClient,
    nodeId,
    exchanges,
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

/** Throws for an empty list, which would check nothing of its rows' schema. */
export function first<T>(rows: readonly T[] | null | undefined): T {
  const row = rows?.[0];
  if (row === undefined) throw new Error("the list is empty");
  return row;
}

/** Reads until a row matches. */
export function rowOf<T>(read: () => Promise<readonly T[]>, matches: (row: T) => unknown = () => true): Promise<T> {
  return eventually(`${read} has a row with ${matches}`, async () => first((await read()).filter(matches)));
}

/** Closes the stream after its first chunk. */
export async function firstChunk(stream: Promise<AsyncIterable<Uint8Array>>): Promise<string> {
  for await (const chunk of await stream) return Buffer.from(chunk).toString();
  throw new Error("the stream is empty");
}
