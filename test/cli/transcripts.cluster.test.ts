// The everyday commands against `agent -dev`, as people and scripts call them. Each file under transcripts/ is a session:
// a `$` before each command, and what it prints. UPDATE=1 writes them again, to be read by a human.
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { steppeCommand } from "@steppe/cluster/internal";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type Agent, startAgent } from "../kit/steppe.ts";
import { run, settled } from "./session.ts";

const TRANSCRIPTS = join(import.meta.dirname, "transcripts");
/** They need an agent that asks who calls. */
const ACCESS = ["09-access.txt", "11-logins.txt"];

let agents: Agent[];
let folder: string;
/** Of the commands of most transcripts, and of those. */
let env: NodeJS.ProcessEnv;
let accessEnv: NodeJS.ProcessEnv;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "steppe-cli-"));
  cpSync(join(import.meta.dirname, "files"), folder, { recursive: true });
  agents = await Promise.all([startAgent("-dev"), startAgent("-dev", "-config", join(folder, "access.hcl"))]);
  const [address, accessAddress] = agents.map(({ http }) => http);
  const bin = join(folder, "bin");
  mkdirSync(bin);
  writeFileSync(join(bin, "steppe"), `#!/bin/sh\nexec ${(await steppeCommand()).join(" ")} "$@"\n`, { mode: 0o755 });
  env = { ...process.env, PATH: `${bin}:${process.env.PATH}`, NOMAD_ADDR: address };
  const NOMAD_TOKEN = readFileSync(join(folder, "first-secret"), "utf8").trim();
  accessEnv = { ...env, NOMAD_ADDR: accessAddress, NOMAD_TOKEN };
}, 90_000);

afterAll(async () => {
  await Promise.all(agents.map((it) => it.process.stop()));
  rmSync(folder, { recursive: true });
});

test.each(readdirSync(TRANSCRIPTS))("%s, prints what it did", async (name) => {
  const path = join(TRANSCRIPTS, name);
  const expected = readFileSync(path, "utf8");
  let session = /^(#.*\n)*/.exec(expected)?.[0] ?? "";
  for (const [, command = ""] of expected.matchAll(/^\$ (.*)$/gm))
    session += `\n$ ${command}\n${settled(await run(command, { cwd: folder, env: ACCESS.includes(name) ? accessEnv : env }))}`;
  if (process.env.UPDATE) writeFileSync(path, session);
  expect(session).toBe(expected);
});
