// Runs `network-peer.cjs` as a task, and sends it commands.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { BaseCluster } from "@steppe/cluster/testing";
import { until } from "@steppe/runtime/internal";
import type { Json } from "./api.ts";

export interface Peer {
  readonly allocation: string;
  /** The echo port, as it is advertised: at the node's address. */
  readonly address: { readonly host: string; readonly port: number };
  call(command: string, ...args: readonly unknown[]): Promise<Json>;
}

export interface PeerOptions {
  /** Default: `peer`. */
  readonly job?: string;
  /** Such as `eu-client-2`. */
  readonly node?: string;
  /** With an image, it is a docker task. */
  readonly image?: string | undefined;
  /** A shell command that runs before the program, at each start. */
  readonly first?: string;
  /** The group's network mode. */
  readonly mode?: string;
}

export const PROGRAM = readFileSync(join(import.meta.dirname, "network-peer.cjs"), "utf8");

export async function runPeer(cluster: BaseCluster, region: string, options: PeerOptions = {}): Promise<Peer> {
  const { job = "peer" } = options;
  const api = cluster.region(region);
  const node = cluster.containers === undefined ? process.execPath : "node";
  await until(
    `${job} is registered`,
    async () => (await api.request("PUT", "/v1/jobs", { Job: peerJob(node, options) })).status === 200,
  );
  const findPeer = async (): Promise<Peer> => {
    const [{ ID }] = (await api.request<Json>("GET", `/v1/job/${job}/allocations`)).body;
    const { Ports } = (await api.request<Json>("GET", `/v1/allocation/${ID}`)).body.AllocatedResources.Shared;
    const [echo, control] = ["echo", "control"].map((label) => Ports.find((it: Json) => it.Label === label));
    const call = async (...command: readonly unknown[]): Promise<Json> => {
      const socket = await cluster.connect(control.HostIP, control.Value);
      socket.write(`${JSON.stringify(command)}\n`);
      return JSON.parse(await text(socket));
    };
    await call("self");
    return { allocation: ID, address: { host: echo.HostIP, port: echo.Value }, call };
  };
  return await until(`${job} responds in ${region}`, findPeer);
}

function peerJob(program: string, { job = "peer", node, image, first = "true", mode }: PeerOptions): object {
  const args = ["-c", `${first}; exec ${program} $NOMAD_TASK_DIR/peer.cjs`];
  const ports = mode === undefined ? ["echo", "control"] : [];
  const task = {
    Name: "peer",
    Driver: image === undefined ? "raw_exec" : "docker",
    Config:
      image === undefined ? { command: "/bin/sh", args } : { image, entrypoint: ["/bin/sh"], args, ports, init: true },
    Templates: [{ DestPath: "local/peer.cjs", EmbeddedTmpl: PROGRAM, LeftDelim: "[[[", RightDelim: "]]]" }],
    Resources: { CPU: 50, MemoryMB: 256 },
  };
  const Networks = [{ Mode: mode, DynamicPorts: [{ Label: "echo" }, { Label: "control" }] }];
  const Constraints = node === undefined ? [] : [{ LTarget: `\${node.unique.name}`, Operand: "=", RTarget: node }];
  return { ID: job, Constraints, TaskGroups: [{ Name: "peer", Networks, Tasks: [task] }] };
}
