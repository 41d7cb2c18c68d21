// What it takes to find out afterwards why a region was stuck: its logs, and what its NATS nodes say of themselves.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { inspect } from "node:util";
import { connectNats } from "@steppe/log/nats";
import { silentLogger } from "@steppe/model";
import type { Machine } from "../../test/support/machines.ts";

const FOLDER = join(import.meta.dirname, "../../.cache/bench");
const ASK_MS = 5000;

/** Resolves with the file's path. */
export async function saveStuckRegion(run: string, servers: readonly Machine[], error: unknown): Promise<string> {
  const file = join(FOLDER, `stuck-${run.replaceAll(" ", "-")}.log`);
  const describe = async (server: Machine) => [
    `\n== ${server.name}${server.process.isOver ? ", which has exited" : ""}`,
    ...server.process.lines.map((line) => JSON.stringify(line)),
    ...(await natsReports(server).catch((cause: unknown) => [`NATS does not answer: ${cause}`])),
  ];
  const logs = (await Promise.all(servers.map(describe))).flat();
  mkdirSync(FOLDER, { recursive: true });
  writeFileSync(file, [inspect(error, { depth: 6 }), ...logs, ""].join("\n"));
  return file;
}

async function natsReports({ dataDir }: Machine): Promise<string[]> {
  const config = JSON.parse(readFileSync(join(dataDir, "server/nats/nats-server.conf"), "utf8"));
  const [{ user, password: pass }] = config.accounts[config.system_account].users;
  const login = { servers: [`127.0.0.1:${config.port}`], user, pass, name: "bench", logger: silentLogger };
  await using system = await connectNats({ ...login, connectTimeoutMs: ASK_MS });
  const ask = async (report: string, options: object) => {
    const subject = `$SYS.REQ.SERVER.${system.info?.server_id}.${report}`;
    return `${report} ${(await system.request(subject, JSON.stringify(options), { timeout: ASK_MS })).string()}`;
  };
  return await Promise.all([
    ask("ROUTEZ", {}),
    ask("JSZ", { accounts: true, streams: true }),
    ...Object.keys(config.accounts).map((account) => ask("RAFTZ", { account })),
  ]);
}
