// Upgrades from each release, on real processes and NATS.
import { type NatsServer, startNats } from "@steppe/log/internal";
import { LOG_VERSION, SNAPSHOT_FORMAT } from "@steppe/state";
import { describe, expect, test } from "vitest";
import type { Process } from "../support/process.ts";
import { CURRENT, EARLIER_RELEASES, LOG_VERSIONS, releaseCommand } from "./releases.ts";
import { Site } from "./site.ts";
import { api, bootstrap, readBack, saveSnapshot, untilKeys, write } from "./written.ts";

const RAISED = `"version":${LOG_VERSION},"msg":"raised the log version"`;

function serverOn({ url }: NatsServer, acl: boolean) {
  const nats = { servers: [url], replicas: 1 };
  return { nats, server: { enabled: true, bootstrap_expect: 1 }, ...(acl && { acl: { enabled: true } }) };
}

/** Until one of the processes has logged a line that contains the text. */
async function logged(text: string, ...processes: Process[]): Promise<void> {
  await Promise.any(processes.map((it) => it.line((line) => JSON.stringify(line).includes(text))));
}

async function expectExit(process: Process, reason: string): Promise<void> {
  await logged(reason, process);
  await process.ended;
  expect(process.child.exitCode).toBe(1);
}

async function fill(http: string, acl: boolean) {
  if (acl) await bootstrap(http);
  if (acl) await untilKeys(http);
  const written = await write(http, "first", acl);
  await saveSnapshot(http);
  return { ...written, ...(await write(http, "second", acl)) };
}

describe.each(EARLIER_RELEASES)("from %s", (release) => {
  const old = releaseCommand(release);
  const acl = release !== "5c748c9";

  /** The release exits on the upgraded region's data. */
  async function startOld(site: Site, name: string, config: object, reason: string): Promise<void> {
    // A release that knows of log versions names the one that is too new.
    await expectExit(await site.spawn(name, old, config), LOG_VERSIONS[release] >= 5 ? "this version reads" : reason);
  }

  test("an embedded log opens intact, and survives a start of the old version", async () => {
    await using site = new Site();
    const config = { server: { enabled: true }, ...(acl && { acl: { enabled: true } }) };
    await site.start("a", old, config);
    const written = await fill(site.http("a"), acl);
    await logged(RAISED, await site.start("a", CURRENT, config));
    Object.assign(written, await write(site.http("a"), "upgraded", acl));
    await startOld(site, "a", config, "this version");
    await site.start("a", CURRENT, config);
    await readBack(site.http("a"), written);
  });

  test("an old server that returns after the raise exits, and loses nothing", async () => {
    await using nats = await startNats();
    await using site = new Site();
    const config = serverOn(nats, acl);
    await site.start("a", old, config);
    await site.start("b", old, config);
    const written = await fill(site.http("b"), acl);
    await site.stop("b");
    await logged(RAISED, await site.start("a", CURRENT, config));
    Object.assign(written, await write(site.http("a"), "midway", acl));

    await startOld(site, "b", config, "this version does not know");
    await saveSnapshot(site.http("a"));
    await startOld(site, "empty", config, `snapshot has format ${SNAPSHOT_FORMAT}`);

    const b = await site.start("b", CURRENT, config);
    await readBack(site.http("b"), written);
    await site.stop("a");
    await logged('"leading"', b);
    await saveSnapshot(site.http("b"));
    await site.start("empty", CURRENT, config);
    await readBack(site.http("empty"), written);
  });
});

test("snapshots that 5c748c9 made without the variables are replaced", async () => {
  const [first, second] = [releaseCommand("5c748c9"), releaseCommand("cb24cca")];
  await using nats = await startNats();
  await using site = new Site();
  const config = serverOn(nats, false);
  await site.start("a", second, config);
  await untilKeys(site.http("a"));
  const written = await write(site.http("a"), "secret", false);
  // Enough entries for the log to be cut after the variable.
  for (let n = 0; n < 1100; n++) await api(site.http("a"), "jobs?consistent");
  await site.stop("a");

  await logged('"leading"', await site.start("b", first, config));
  expect((await api(site.http("b"), "var/secret")).Items).toEqual({ 0: "", 1: "" });
  const body = await saveSnapshot(site.http("b"));
  await api(site.http("b"), "jobs?consistent");
  await saveSnapshot(site.http("b"));
  for (const name of ["b", "empty"]) {
    await expectExit(await site.spawn(name, CURRENT, config), "lacks the values of variable secret");
  }

  await logged("saved snapshot", await site.start("a", CURRENT, config));
  expect((await fetch(`${site.http("a")}/v1/operator/snapshot`, { method: "PUT", body })).status).toBe(400);
  for (const name of ["b", "empty"]) await site.start(name, CURRENT, config);
  for (const name of ["a", "b", "empty"]) await readBack(site.http(name), written);
});
