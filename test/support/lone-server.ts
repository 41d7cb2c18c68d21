// One real server whose data directory a test damages between starts.
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { type Agent, startAgent } from "./steppe.ts";

export interface LoneServer {
  readonly folder: string;
  readonly dataDir: string;
  /** Stops the previous process first, if it is running. `hcl` is extra configuration. */
  start(hcl?: string): Promise<Agent>;
}

/** The server is killed, and its directory deleted, when the test ends. */
export async function loneServer(): Promise<LoneServer> {
  const folder = await mkdtemp(join(tmpdir(), "steppe-server-"));
  const [dataDir, file] = [join(folder, "data"), join(folder, "agent.hcl")];
  let agent: Agent | undefined;
  onTestFinished(async () => {
    await agent?.process.kill();
    await rm(folder, { recursive: true, force: true });
  });
  const base = `data_dir = "${dataDir}"
    bind_addr = "127.0.0.1"
    server { enabled = true }`;
  return {
    folder,
    dataDir,
    async start(hcl = "") {
      await agent?.process.stop();
      await writeFile(file, `${base}\n${hcl}\n`);
      agent = await startAgent("-config", file);
      return agent;
    },
  };
}

/** Paths of the files below a folder that contain the text. */
export async function filesContaining(folder: string, text: string): Promise<string[]> {
  const found: string[] = [];
  for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    // A running process may have renamed it meanwhile.
    if (entry.isFile() && (await readFile(path).catch(() => "")).includes(text)) found.push(path);
  }
  return found;
}
