// Tasks that a node agent of 0.1.0 left running. It kept its own files inside the allocation's directory.
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { identify, isRunning } from "@steppe/cluster/internal";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, test } from "vitest";
import { findEngine } from "../docker/engine.ts";
import { docker } from "../docker/sleepers.ts";
import { importSmallImage } from "../docker/small-image.ts";
import { call, type Json, watchUntil } from "../support/api.ts";
import { HostFolder } from "../support/host-folder.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { CURRENT, releaseCommand } from "./releases.ts";
import { Site } from "./site.ts";

const IMAGE = "steppe-test/first-release:1";
const PRELUDE = 'cd "$NOMAD_ALLOC_DIR/data"; await() { until [ -e $1 ]; do sleep 0.05; done; }';
const SERVICE = 'trap "echo stopped; exit 0" TERM; echo $$ >pid; echo started; await end; exit 7';

beforeAll(() => {
  process.env.DOCKER_HOST = findEngine();
  importSmallImage(IMAGE);
});
afterAll(() => void docker("rmi", "-f", IMAGE));

function task(Name: string, Driver: string, script: string): Json {
  const command = { command: "/bin/sh", args: ["-c", `${PRELUDE}; ${script}`] };
  const Config =
    Driver === "docker" ? { ...command, image: IMAGE, network_mode: "none", volumes: ["..:/up"] } : command;
  return { ...mockTaskJob("").TaskGroups[0]?.Tasks[0], Name, Driver, Config, KillSignal: "SIGTERM" };
}

test.each(["5c748c9", "cb24cca", "3dc1b24a"])(
  "after an upgrade from %s, a process restarts once, a container keeps running and cannot tamper with the host",
  async (release) => {
    await using site = new Site();
    const agent = { server: { enabled: true }, client: { enabled: true } };
    const api = (path: string) => `${site.http("agent")}/v1/${path}`;
    await site.start("agent", releaseCommand(release), agent);
    const host = new HostFolder(join(site.folder, "host"), ["done", "checkpoint", "pid", "spool.0"]);
    const untouched = host.state();

    async function run(ID: string, Tasks: Json[]) {
      const once = {
        RestartPolicy: { Attempts: 0, Mode: "fail" },
        ReschedulePolicy: { Attempts: 0, Unlimited: false },
      };
      await call("PUT", api("jobs"), { Job: mockTaskJob(ID, { type: "batch", group: { Tasks, ...once } }) });
      const id: string = (await watchUntil(api(`job/${ID}/allocations`), ([it]) => it)).body[0].ID;
      const data = (name: string) => join(site.folder, "agent/alloc", id, "alloc/data", name);
      const wrote = (name: string, text: string) =>
        eventually(`${ID} has written ${text}`, async () =>
          expect((await call("GET", api(`client/fs/logs/${id}?task=${name}&type=stdout&plain=true`))).text).toBe(text),
        );
      for (const { Name } of Tasks) await wrote(Name, "started\n");
      await watchUntil(api(`allocation/${id}`), (it) => it.ClientStatus === "running");
      async function lastEvents(): Promise<Json[]> {
        const isOver = ({ ClientStatus }: Json) => ["complete", "failed"].includes(ClientStatus);
        return (await watchUntil(api(`allocation/${id}`), isOver)).body.TaskStates.t.Events;
      }
      return { id, data, wrote, lastEvents, give: (name: string) => writeFileSync(data(name), "") };
    }

    const swap = `rm -rf /up/.supervisor; ln -s ${host.path} /up/.supervisor`;
    const hostile = task("box", "docker", `echo started; await away; ${swap}; echo away; await never`);
    const early = await run("early", [task("t", "raw_exec", "echo started; await away; exit 5")]);
    const raw = await run("raw", [task("t", "raw_exec", SERVICE)]);
    const mixed = release === "5c748c9" ? undefined : await run("mixed", [task("t", "exec", SERVICE), hostile]);
    const plain =
      mixed && (await run("plain", [task("t", "docker", "echo started; await away; echo away; await end; exit 7")]));
    const first = identify(Number(readFileSync(raw.data("pid"), "utf8")));

    await site.stop("agent");
    for (const it of [early, plain]) it?.give("away");
    const exitFile = join(site.folder, "agent/alloc", early.id, ".supervisor/t.0.exit");
    await eventually("the early task has ended", async () => expect(readFileSync(exitFile, "utf8")).toBe("5\n"));
    await site.start("agent", CURRENT, agent);
    mixed?.give("away");

    await raw.wrote("t", "started\nstopped\nstarted\n");
    expect(isRunning(first)).toBe(false);
    await mixed?.wrote("t", "started\nstopped\nstarted\n");
    await mixed?.wrote("box", "started\naway\n");
    await plain?.wrote("t", "started\naway\n");
    // A second start restarts nothing.
    await site.start("agent", CURRENT, agent);
    for (const it of [raw, mixed, plain]) it?.give("end");

    expect((await early.lastEvents()).filter((it) => it.Type === "Terminated")).toMatchObject([{ ExitCode: 5 }]);
    for (const it of [raw, mixed, plain].filter((it) => it !== undefined)) {
      const events = await it.lastEvents();
      const reasons = events.filter(({ Type }) => Type === "Restart Signaled").map((event) => event.RestartReason);
      expect(reasons).toEqual(it === plain ? [] : ["Steppe 0.1.0 started this task"]);
      expect(events.findLast(({ Type }) => Type === "Terminated")).toMatchObject({ ExitCode: 7 });
    }
    await eventually("the allocations are collected", async () => {
      for (const it of [early, raw, mixed, plain]) if (it) await call("GET", api(`client/allocation/${it.id}/gc`));
      expect(readdirSync(join(site.folder, "agent/alloc"), { recursive: true })).toEqual([".supervisor"]);
    });
    expect(host.state()).toEqual(untouched);
  },
);
