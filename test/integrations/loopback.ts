// HTTP servers on loopback, and the node agent's clients for them.
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { ConsulApi, VaultApi } from "@steppe/node-agent/internal";

export interface LoopbackServer extends Disposable {
  /** `http://127.0.0.1:port`. */
  readonly address: string;
}

export async function serve(listener: RequestListener): Promise<LoopbackServer> {
  const server = createServer(listener);
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    address: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}

const tls = { ca: "", cert: "", key: "", serverName: "", verify: true };

/** The node agent's own token. */
export const AGENT_TOKEN = "agent-token";

export function vaultAt(address: string, token: string = AGENT_TOKEN): VaultApi {
  return new VaultApi({ address, tls, token, namespace: "", role: "", jwtPath: "jwt-nomad" });
}

export function consulAt(address: string, token: string = AGENT_TOKEN): ConsulApi {
  return new ConsulApi({ address, tls, token, namespace: "" });
}
