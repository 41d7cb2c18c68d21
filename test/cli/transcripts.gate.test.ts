// The everyday commands against `agent -dev`, as people and scripts call them. Each file under transcripts/ is a session:
// a `$` before each command, and what it prints. UPDATE=1 writes them again, to be read by a human.
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, test } from "vitest";
import { type Agent, startAgent } from "../support/steppe.ts";
import { pathWithSteppe, replay } from "./session.ts";

const TRANSCRIPTS = join(import.meta.dirname, "transcripts");
/** The transcripts that need an agent with ACLs. */
const ACCESS = ["09-access.txt", "11-logins.txt"];

let agents: Agent[];
let folder: string;
/** The environments for ordinary transcripts, and for the transcripts in `ACCESS`. */
let env: NodeJS.ProcessEnv;
let accessEnv: NodeJS.ProcessEnv;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "steppe-cli-"));
  cpSync(join(import.meta.dirname, "files"), folder, { recursive: true });
  agents = await Promise.all([startAgent("-dev"), startAgent("-dev", "-config", join(folder, "access.hcl"))]);
  const [address, accessAddress] = agents.map(({ http }) => http);
  env = { ...process.env, PATH: await pathWithSteppe(folder), NOMAD_ADDR: address };
  const NOMAD_TOKEN = readFileSync(join(folder, "first-secret"), "utf8").trim();
  accessEnv = { ...env, NOMAD_ADDR: accessAddress, NOMAD_TOKEN };
});

afterAll(async () => {
  await Promise.all(agents.map((it) => it.process.stop()));
  rmSync(folder, { recursive: true });
});

test.each(readdirSync(TRANSCRIPTS))("the commands of %s print the recorded output", async (name) => {
  await replay(join(TRANSCRIPTS, name), { cwd: folder, env: ACCESS.includes(name) ? accessEnv : env });
});
