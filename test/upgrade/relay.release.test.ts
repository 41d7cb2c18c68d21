// Relaying among regions of 3dc1b24a (eu and sa) and of this version (us and ap).
import { Cluster } from "@steppe/cluster";
import { silentLogger } from "@steppe/model";
import { NamespaceUpsertRequest } from "@steppe/proto";
import { createChannels, createServerClient } from "@steppe/regions";
import { createClock } from "@steppe/runtime";
import { DEADLINE_MS, eventually } from "@steppe/runtime/internal";
import { expect, onTestFinished, test } from "vitest";
import { mockTaskJob } from "../support/jobs.ts";
import { releaseCommand } from "./releases.ts";

const isOld = (id: string) => /^(eu|sa)\//.test(id);

/** A cluster runs one version, so this has a process replace itself with the release's program. */
function runningRelease(): NodeJS.ProcessEnv {
  const program = JSON.stringify(releaseCommand("3dc1b24a"));
  const code = `process.execve(${program}, [${program}, ...process.argv.slice(2)], { ...process.env, NODE_OPTIONS: "" })`;
  return { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(code)}` };
}

test("an older region is reached through a relay, and never acts as a relay", async () => {
  await using cluster = await Cluster.start({
    regions: ["us", "eu", "ap", "sa"],
    natsNodes: 0,
    clients: 0,
    config: ({ id }) => ({ federation: { follow: [], ...(!isOld(id) && { relay: true }) } }),
    env: ({ id }) => (isOld(id) ? runningRelease() : {}),
  });
  const ask = (region: string, method: string, path: string, body?: object) =>
    cluster.region(region).requestDirect<{ Members: { Region: string; Tags: object }[] }>(method, `/v1/${path}`, body);
  const register = (id: string) => ask("us", "PUT", "jobs?region=eu", { Job: mockTaskJob(id, { count: 0 }) });
  await eventually(async () =>
    expect((await ask("us", "GET", "agent/members")).body.Members).toEqual(
      expect.arrayContaining([
        expect.objectContaining({ Tags: expect.objectContaining({ region: "ap", relay: "eu sa us" }) }),
        expect.objectContaining({ Tags: expect.objectContaining({ region: "eu", log_version: "7" }) }),
      ]),
    ),
  );

  await cluster.cut("us", { from: "eu" });
  expect((await register("relayed")).status).toBe(200);
  expect((await ask("us", "GET", "job/relayed?region=eu")).status).toBe(200);

  // Only sa reaches eu now.
  await cluster.cut("ap", { from: "eu" });
  expect(await ask("us", "GET", "jobs?region=eu")).toMatchObject({ status: 500, text: "No path to region" });

  // An older region also rejects a request that is meant for a relay, which it might get just after a downgrade.
  const channels = createChannels({ clock: createClock(), logger: silentLogger });
  onTestFinished(() => channels.close());
  const sa = createServerClient(() => [cluster.process("sa/server-1").rpc], "sa", channels);
  const Write = { Region: "eu", Forwarded: true, Relay: true, RequestID: "1" };
  const call = { signal: new AbortController().signal, timeoutMs: DEADLINE_MS };
  await expect(sa.namespaces.upsert(NamespaceUpsertRequest.create({ Write }), call)).rejects.toMatchObject({
    code: "no-path-to-region",
  });
});
