// Tasks that a released node agent started, under today's agent.
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { findEngine } from "../docker/engine.ts";
import { docker } from "../docker/sleepers.ts";
import { importSmallImage } from "../docker/small-image.ts";
import { call, type Json, watchUntil } from "../support/api.ts";
import { HostFolder } from "../support/host-folder.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { CURRENT, EARLIER_RELEASES, releaseCommand } from "./releases.ts";
import { Site } from "./site.ts";

const IMAGE = "steppe-test/upgrade:1";
const PRELUDE = 'cd "$NOMAD_ALLOC_DIR/data"; await() { until [ -e $1 ]; do sleep 0.05; done; }';
/** Writes under the release, under no agent and under today's. Then it fails, is restarted, and fails again. */
const LIFE = `if [ -e again ]; then echo again; exit 8; fi
  echo before; await away; echo away; touch wrote.$NOMAD_TASK_NAME; await back; echo back; await end; exit 7`;
const OUTPUT = "before\naway\nback\n";

beforeAll(() => {
  process.env.DOCKER_HOST = findEngine();
  importSmallImage(IMAGE);
});
afterAll(() => void docker("rmi", "-f", IMAGE));

function task(Name: string, Driver: string, script: string, volumes?: string[]): Json {
  const command = { command: "/bin/sh", args: ["-c", `${PRELUDE}; ${script}`] };
  const Config = Driver === "docker" ? { ...command, image: IMAGE, network_mode: "none", volumes } : command;
  return { ...mockTaskJob("").TaskGroups[0]?.Tasks[0], Name, Driver, Config };
}

// first-release-tasks.release.test.ts has the tasks of 0.1.0.
test.each(EARLIER_RELEASES.slice(EARLIER_RELEASES.indexOf("5872c5fc")))(
  "after an upgrade from %s, tasks keep their output and exit codes, and a container cannot tamper with the host",
  async (release) => {
    await using site = new Site();
    const node = () => ({ client: { enabled: true, servers: [site.rpc("server")] } });
    const api = (path: string) => `${site.http("server")}/v1/${path}`;
    const until = (check: () => unknown) => eventually(String(check), async () => check());
    const server = { server: { enabled: true } };
    await site.start("server", releaseCommand(release), server);
    await site.start("node", releaseCommand(release), node());
    const host = new HostFolder(join(site.folder, "host"), ["done", "checkpoint", "pid", "spool.0"]);
    const untouched = host.state();
    const bystander = spawn("cat", { detached: true });
    onTestFinished(() => void bystander.kill());

    async function run(ID: string, Tasks: Json[]) {
      const RestartPolicy = { Attempts: 1, Delay: 1e6, Mode: "fail" };
      const group = { Tasks, RestartPolicy, ReschedulePolicy: { Attempts: 0, Unlimited: false } };
      await call("PUT", api("jobs"), { Job: mockTaskJob(ID, { type: "batch", group }) });
      const id: string = (await watchUntil(api(`job/${ID}/allocations`), ([it]) => it)).body[0].ID;
      const root = join(site.folder, "node/alloc", id);
      const names: string[] = Tasks.map(({ Name }) => Name);
      const output = async (name: string) =>
        (await call("GET", api(`client/fs/logs/${id}?task=${name}&type=stdout&plain=true`))).text;
      const allWrote = async (text: string) => {
        for (const name of names) await until(async () => expect(await output(name), `${ID} ${name}`).toBe(text));
      };
      await allWrote("before\n");
      return { id, root, names, allWrote, give: (name: string) => writeFileSync(join(root, "alloc/data", name), "") };
    }

    // The hostile task names the bystander as a log writer. Later it replaces the release's files, or their whole
    // directory, with symlinks to the host.
    const pidFile = `${bystander.pid} $(cat alloc/data/start) $(cat /proc/sys/kernel/random/boot_id) 1`;
    const forge = `(cd /up; for it in .supervisor/*.spool .supervisor/*.writer; do printf %s "${pidFile}" >$it/pid; done)`;
    const link = `for it in /up/.supervisor/*.spool /up/.supervisor/*.writer; do rm -r $it; ln -s ${host.path} $it; done
    ln -s ${host.path}/file /up/.supervisor/beside.0.exit`;
    const hostile = (swap: string) =>
      LIFE.replace("echo away;", `echo away; ${forge} 2>/dev/null;`).replace("echo back;", `${swap}; echo back;`);
    const drivers = ["raw_exec", "exec", "docker"];
    const swapAll = `rm -rf /up/.supervisor; ln -s ${host.path} /up/.supervisor`;
    const early = await run("early", [task("t", "raw_exec", "echo before; await away; touch wrote.t; exit 0")]);
    const allocations = await Promise.all([
      ...drivers.map((driver) => run(driver, [task("t", driver, LIFE, ["local:/own"])])),
      run("whole", [task("t", "docker", hostile(swapAll), ["..:/up"])]),
      run("parts", [task("t", "docker", hostile(link), ["..:/up"]), task("beside", "exec", LIFE)]),
    ]);

    await site.stop("node");
    await site.start("server", CURRENT, server);
    const startTicks = execFileSync("cut", ["-d", " ", "-f22", `/proc/${bystander.pid}/stat`]);
    for (const { root, give, names } of [early, ...allocations]) {
      writeFileSync(join(root, "alloc/data/start"), startTicks);
      give("away");
      for (const name of names)
        await until(() => expect(existsSync(join(root, `alloc/data/wrote.${name}`))).toBe(true));
    }
    await site.start("node", CURRENT, node());
    for (const { allWrote } of allocations) await allWrote("before\naway\n");
    for (const { give } of allocations) give("back");
    for (const { allWrote } of allocations) await allWrote(OUTPUT);
    await site.start("node", CURRENT, node());
    for (const { give } of allocations) for (const name of ["again", "end"]) give(name);

    async function exitCodes(id: string): Promise<number[][]> {
      const isOver = ({ ClientStatus }: Json) => ["complete", "failed"].includes(ClientStatus);
      const { TaskStates } = (await watchUntil(api(`allocation/${id}`), isOver)).body;
      const ends = Object.values<Json>(TaskStates).map(({ Events }) =>
        Events.filter((it: Json) => it.Type === "Terminated"),
      );
      return ends.map((events) => events.map((it: Json) => it.ExitCode));
    }
    expect(await exitCodes(early.id)).toEqual([[0]]);
    for (const { id, names, allWrote } of allocations) {
      const codes = await exitCodes(id);
      // The first of two tasks to fail for good ends the other.
      if (names.length > 1) expect(codes.map(([first]) => first)).toEqual([7, 7]);
      else {
        expect(codes).toEqual([[7, 8]]);
        await allWrote(`${OUTPUT}again\n`);
      }
    }

    const allocDir = join(site.folder, "node/alloc");
    await until(async () => {
      for (const { id } of [early, ...allocations]) await call("GET", api(`client/allocation/${id}/gc`));
      expect(readdirSync(allocDir, { recursive: true })).toEqual([".supervisor"]);
    });
    expect(host.state()).toEqual(untouched);
    bystander.stdin.end();
    expect(await once(bystander, "exit")).toEqual([0, null]);
  },
);
