// Stands in for the Vault that job files ask: makes every token that is wanted, and has every secret, with all that the
// file's templates read of any.
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";

interface StandInVault {
  readonly address: string;
  /** The items that every secret has. */
  names: readonly string[];
  close(): void;
}

export async function startVault(): Promise<StandInVault> {
  const answerTo = (path: string): object | undefined => {
    if (path === "/v1/sys/seal-status") return { version: "1.20.0", cluster_id: "stand-in", cluster_name: "stand-in" };
    if (path.startsWith("/v1/auth/")) return { auth: { client_token: "t", renewable: true, lease_duration: 3600 } };
    // So paths are taken as they are written.
    if (path.startsWith("/v1/sys/")) return undefined;
    const items = Object.fromEntries(vault.names.map((name) => [name, "1"]));
    // Engines of either version are asked, and lists.
    const data = { ...items, data: items, keys: ["a"] };
    return { request_id: "r", lease_id: "", lease_duration: 0, renewable: false, data };
  };
  const server = createServer((request, response) => {
    if (!request.headers["x-vault-token"] && !/^\/v1\/(sys|auth)\//.test(request.url ?? "")) {
      response.writeHead(403).end(JSON.stringify({ errors: ["permission denied"] }));
      return;
    }
    const answer = answerTo(request.url ?? "");
    response.writeHead(answer === undefined ? 404 : 200).end(JSON.stringify(answer ?? { errors: [] }));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const vault: StandInVault = { address, names: [], close: () => void server.close() };
  return vault;
}
