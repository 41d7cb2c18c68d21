// A client of store.cjs that runs on the cluster's own event loop, so anything that blocks the loop delays it.
import { join } from "node:path";
import type { Duplex } from "node:stream";
import type { Workload } from "@steppe/chaos";
import type { Cluster } from "@steppe/cluster";

export const JOB_FILE = join(import.meta.dirname, "store.nomad.hcl");

export class StoreClient {
  /** The acknowledged values, by the PID of the store that acknowledged them. */
  readonly acknowledged = new Map<string, string[]>();
  lastRead: readonly string[] = [];
  readonly #cluster: Cluster;
  readonly #idle = new Map<string, Duplex[]>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  get workload(): Workload {
    return {
      name: "values",
      model: "set",
      service: "store",
      clients: 4,
      rate: 200,
      write: async (value, { address = "", signal }) => {
        const pid = await this.call(address, `write ${value}`, signal);
        if (!this.acknowledged.has(pid)) this.acknowledged.set(pid, []);
        this.acknowledged.get(pid)?.push(value);
      },
      read: async ({ address = "", signal }) => {
        this.lastRead = (await this.call(address, "read", signal)).split(" ").filter(Boolean);
        return this.lastRead;
      },
    };
  }

  async call(address: string, request: string, signal?: AbortSignal): Promise<string> {
    const [host = "", port] = address.split(":");
    const idle = this.#idle.get(address) ?? [];
    this.#idle.set(address, idle);
    const socket = idle.pop() ?? (await this.#cluster.connect(host, Number(port))).on("error", () => {});
    const abort = () => socket.destroy();
    signal?.addEventListener("abort", abort);
    socket.write(`${request}\n`);
    let reply = "";
    for await (const chunk of socket.iterator({ destroyOnReturn: false })) {
      reply += chunk;
      if (reply.endsWith("\n")) break;
    }
    if (!reply.endsWith("\n")) throw new Error("the store closed the connection");
    signal?.removeEventListener("abort", abort);
    idle.push(socket);
    return reply.trim();
  }
}
