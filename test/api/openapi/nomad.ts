// A region of a real Nomad for the tours, and clients whose results are recorded.
import { mkdtempSync, realpathSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Client, type Route } from "@steppe/api-client";
import { freePort } from "@steppe/log/internal";
import { eventually } from "@steppe/runtime/internal";
import { needNomad, nodeAgentBlocks, nomadAgent, removeFolder } from "../../nomad-parity/systems.ts";
import { rowOf, type Site } from "./world.ts";

export interface NomadSite extends Site {
  readonly address: string;
  readonly token: string;
  /** What each call that succeeded has resolved with. */
  readonly results: readonly (readonly [Route, unknown])[];
}

const SERVER = `server {
  enabled = true
  bootstrap_expect = 1
  heartbeat_grace = "1h"
  oidc_issuer = "https://steppe.test"
}`;

export async function startNomadSite(): Promise<NomadSite> {
  needNomad();
  await using stack = new AsyncDisposableStack();
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "steppe-tour-")));
  stack.defer(() => removeFolder(folder));
  const start = async (name: string, role: string) => {
    const [http, rpc, serf] = [await freePort(), await freePort(), await freePort()];
    const ports = `ports {\nhttp = ${http}\nrpc = ${rpc}\nserf = ${serf}\n}`;
    const common = "enable_debug = true\nacl { enabled = true }\ntelemetry { prometheus_metrics = true }";
    const agent = nomadAgent(folder, "us", name, [ports, common, role].join("\n"));
    stack.defer(async () => void (await agent.kill()));
    await agent.line(({ msg }) => msg.includes("agent started"));
    return { address: `http://127.0.0.1:${http}`, rpc };
  };
  const results: [Route, unknown][] = [];
  const clientAt = (address: string, token?: string): Client => {
    const client = new Client({ address, token, env: {} });
    // `with` keeps the prototype, and the named methods go through `call`.
    async function call(this: Client, route: Route, options: unknown): Promise<unknown> {
      const result = await Reflect.apply(Client.prototype.call, this, [route, options]);
      results.push([route, result]);
      return result;
    }
    return Object.setPrototypeOf(client, Object.create(Client.prototype, { call: { value: call } }));
  };

  const { address, rpc } = await start("server", SERVER);
  const node = await start("node", nodeAgentBlocks(rpc));
  const { SecretID: token } = await eventually(() => clientAt(address).acl.bootstrap());
  const [client, nodeClient] = [clientAt(address, token), clientAt(node.address, token)];
  const { ID: nodeId } = await rowOf(client.nodes.list, (it) => it.Status === "ready" && it.Drivers?.raw_exec?.Healthy);
  const kept = stack.move();
  const dispose = () => kept.disposeAsync();
  return { isSteppe: false, client, nodeClient, nodeId, address, token, results, [Symbol.asyncDispose]: dispose };
}
