// biome-ignore-all lint/suspicious/noTemplateCurlyInString: job interpolation, not JavaScript's
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  type AllocationUpdate,
  ChangeScript,
  Node,
  type Task,
  type TaskState,
  Template,
  WaitConfig,
} from "@steppe/proto";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { AllocRunner } from "../alloc/runner.ts";
import { AllocationStore } from "../alloc/store.ts";
import type { Driver } from "../drivers/driver.ts";
import { createMockDriver } from "../drivers/mock-driver.ts";
import { assignedTo, fixedJitter, jobOf, noLeases, silent } from "../testing/fixtures.ts";
import { createRegionData, type RegionData } from "../testing/region-data.ts";
import { createStepClock, type StepClock, settle } from "../testing/step-clock.ts";

let clock: StepClock;
let dir: string;
let region: RegionData;
let runner: AllocRunner;
let state: TaskState;
/** The environment that the driver received at each start. */
let envs: Readonly<Record<string, string>>[];
let signals: string[];

beforeEach(() => {
  clock = createStepClock();
  dir = mkdtempSync(join(tmpdir(), "steppe-template-"));
  region = createRegionData();
  envs = [];
  signals = [];
});
afterEach(() => {
  runner.detach();
  rmSync(dir, { recursive: true });
});

function watched(driver: Driver): Driver {
  return {
    ...driver,
    start: async (context, request) => {
      envs.push(context.env);
      const handle = await driver.start(context, request);
      return {
        ...handle,
        signal: (name) => void signals.push(name),
        exited: handle.exited,
        stop: handle.stop.bind(handle),
      };
    },
  };
}

async function run(template: Partial<Template>, task: Partial<Task> = {}, splayShare = 0): Promise<void> {
  const wait = WaitConfig.create({ Min: 1e9, Max: 10e9 });
  const Templates = [Template.create({ DestPath: "local/out", Splay: 0, Wait: wait, ...template })];
  const job = jobOf([{ Config: { run_for: "1h" }, Templates, ...task }]);
  runner = new AllocRunner(assignedTo(job), job, {
    node: Node.create({ ID: "n", Attributes: { "unique.hostname": "host-1" } }),
    region: "global",
    allocDir: join(dir, "alloc"),
    hostEnv: {},
    drivers: new Map([["mock_driver", watched(createMockDriver(clock))]]),
    probe: async () => ({ ok: true, output: "", statusCode: 0 }),
    store: new AllocationStore(dir, silent),
    reads: region.reads,
    sign: () => Promise.reject(new Error("not asked for")),
    maxKillTimeoutMs: 30_000,
    ...noLeases,
    networks: { own: undefined, cni: undefined },
    report: (update: AllocationUpdate) => {
      state = update.TaskStates.main as TaskState;
    },
    clock,
    random: fixedJitter(splayShare),
    logger: silent,
  });
  await runner.start();
  await settle();
}

const file = (path = "main/local/out") => readFileSync(join(runner.root, path), "utf8");
const texts = () => state.Events.map((event) => event.DisplayMessage);

describe("before the start", () => {
  test("a template is rendered with the task's environment, node attributes and its perms", async () => {
    const EmbeddedTmpl = '{{ env "NOMAD_TASK_NAME" }} on {{ env "attr.unique.hostname" }} {{ envOrDefault "X" "y" }}';
    await run({ EmbeddedTmpl, DestPath: "${NOMAD_SECRETS_DIR}/deep/out", Perms: "600" });
    expect(state.State).toBe("running");
    expect(file("main/secrets/deep/out")).toBe("main on host-1 y");
    expect(statSync(join(runner.root, "main/secrets/deep/out")).mode & 0o777).toBe(0o600);
  });

  test.each(["safeLs", "safeTree"])("%s waits for a key, and keeps the file when the last one goes", async (name) => {
    region.setVariable("application", { other: "x" });
    await run({ EmbeddedTmpl: `{{ range ${name} "app" }}{{ .Key }}={{ .Value }}{{ end }}` });
    expect(state.State).toBe("pending");
    for (const items of [{ port: "80" }, undefined]) {
      region.setVariable("app", items);
      await settle();
      await clock.advance(20_000);
      expect([state.State, state.Restarts, file()]).toEqual(["running", 0, "port=80"]);
    }
  });

  test("the task waits for a missing variable, and an event names it", async () => {
    await run({ EmbeddedTmpl: '{{ with nomadVar "nomad/jobs/example" }}{{ .password }}{{ end }}' });
    expect(state.State).toBe("pending");
    await clock.advance(3000);
    expect(texts().at(-1)).toBe("Missing: nomad.var(nomad/jobs/example@default)");
    region.setVariable("nomad/jobs/example", { password: "secret" });
    await settle();
    expect([state.State, file()]).toEqual(["running", "secret"]);
  });

  test("a failing query is reported in an event, and retried", async () => {
    region.failure = new Error("Permission denied");
    await run({ EmbeddedTmpl: '{{ range nomadService "db" }}{{ .Port }}{{ end }}' });
    await clock.advance(3000);
    expect(texts().at(-1)).toBe("Missing: nomad.service(db@default) (Permission denied)");
    region.failure = undefined;
    await clock.advance(60_000);
    expect(state.State).toBe("running");
  });

  test("with env, the rendered lines become environment variables", async () => {
    region.setVariable("app", { key: 'a "b" # c' });
    const EmbeddedTmpl =
      'export A=1 # one\n\nB="{{ "x" }}\\n"\nC={{ with nomadVar "app" }}{{ .key.Value | toJSON }}{{ end }}';
    await run({ EmbeddedTmpl, Envvars: true });
    expect(envs[0]).toMatchObject({ A: "1", B: "x\n", C: 'a "b" # c' });
  });

  test("Consul's functions read Nomad services, and read variable items as keys", async () => {
    region.setServices([
      { ID: "1", ServiceName: "db", Address: "10.0.0.1", Port: 5432, Tags: ["primary"], Datacenter: "dc1" },
      { ID: "2", ServiceName: "db", Address: "10.0.0.2", Port: 5433, Tags: ["replica"], Datacenter: "dc1" },
    ]);
    region.setVariable("app/config", { port: "80", host: "h" });
    const EmbeddedTmpl = [
      '{{ range service "primary.db@dc1|passing" }}{{ .Address }}:{{ .Port }}{{ end }}',
      '{{ with nomadService "db" }}{{ with index . 1 }}{{ .Address }}{{ end }}{{ end }}',
      '{{ key "app/config/port" }} {{ keyOrDefault "app/config/none" "other" }} {{ keyExists "app/none" }}',
      '{{ range ls "app/config" }}{{ .Key }}={{ .Value }};{{ end }}{{ (tree "app" | explode).config.host }}',
      '{{ range nomadVarList "app" }}{{ .Path }}{{ end }} {{ range services }}{{ .Name }}{{ end }}',
    ].join("\n");
    await run({ EmbeddedTmpl });
    expect(file().split("\n")).toEqual([
      "10.0.0.1:5432",
      "10.0.0.2",
      "80 other false",
      "host=h;port=80;h",
      "app/config dbdb",
    ]);
  });

  test.each([
    ['"db"', "1 passing;"],
    ['"db|passing,warning"', "1 passing;"],
    ['"db|critical"', "2 critical;"],
    ['"db" "any"', "1 passing;2 critical;"],
  ])("without Consul, service %s finds instances by their checks", async (query, found) => {
    region.setServices(["1", "2"].map((ID) => ({ ID, ServiceName: "db" })));
    region.failing = ["2"];
    await run({ EmbeddedTmpl: `{{ range service ${query} }}{{ .ID }} {{ .Status }};{{ end }}` });
    expect(file()).toBe(found);
  });

  test("source and file paths are relative to the task's directory", async () => {
    mkdirSync(join(dir, "alloc", assignedTo(jobOf([])).ID, "main/local"), { recursive: true });
    writeFileSync(join(dir, "alloc", assignedTo(jobOf([])).ID, "main/local/in.tpl"), '<< file "local/in.tpl" | len >>');
    await run({ SourcePath: "local/in.tpl", LeftDelim: "<<", RightDelim: ">>" });
    expect(file()).toBe("31");
  });

  test.each([
    ["a syntax error", { EmbeddedTmpl: "{{ if }}" }, "Template failed: template: line 1: missing value for if"],
    [
      "an unknown service filter",
      { EmbeddedTmpl: '{{ nomadService "db|any" }}' },
      'unknown service filter "any": expected "passing"',
    ],
    ["|all with a count", { EmbeddedTmpl: '{{ nomadService 1 "k" "db|all" }}' }, "cannot be combined with a count"],
    [
      "|all with a region",
      { EmbeddedTmpl: '{{ nomadService "db@eu|all" }}' },
      "cannot be combined with a count or @region",
    ],
    ["Vault", { EmbeddedTmpl: '{{ secret "x" }}' }, "requires Vault"],
    ["a disabled function", { EmbeddedTmpl: '{{ plugin "rm" }}' }, "function is disabled"],
    ["an env line that is not KEY=value", { EmbeddedTmpl: "A=1\nnothing", Envvars: true }, "line 2 is not KEY=value"],
    [
      "a destination outside the allocation",
      { EmbeddedTmpl: "x", DestPath: "../../out" },
      "escapes the allocation's directory",
    ],
    ["another task's file", { EmbeddedTmpl: '{{ file "../other/secrets/x" }}' }, "escapes the allocation's directory"],
    ["a source outside the allocation", { SourcePath: "../../../../etc/passwd" }, "escapes the allocation's directory"],
  ])("%s: the task fails and says why", async (_, template, expected) => {
    await run(template);
    expect(state).toMatchObject({ State: "dead", Failed: true });
    expect(texts().at(-2)).toContain(expected);
  });
});

describe("a lookup of all regions", () => {
  const EmbeddedTmpl = '{{ range nomadService "db|all" }}{{ .Region }}{{ .Port }} {{ end }}';

  /** Each word of `rows`, as in "eu1 us2", is an instance: a region followed by a port. */
  async function answer(rows: string, { Copied = [] as string[], missing = [] as string[] } = {}): Promise<void> {
    const all = rows.split(" ");
    const Missing = missing.map((Region) => ({ Region, Reason: "" }));
    const instances = all.map((it) => ({ ServiceName: "db", Port: Number(it.slice(2)) }));
    region.setServices(instances, { OfRows: all.map((it) => it.slice(0, 2)), Copied, Missing });
    await settle();
    await clock.advance(1000);
    await clock.advance(0);
  }

  test("keeps the last known instances of an unreachable region, despite a stale read replica", async () => {
    await answer("ap1 eu2 eu3 us4");
    await run({ EmbeddedTmpl });
    await answer("ap1 eu2 us4", { Copied: ["eu"] });
    await answer("ap1 us4", { missing: ["eu"] });
    await answer("ap1 eu2 eu3 us4");
    expect([file(), state.Restarts]).toEqual(["ap1 eu2 eu3 us4 ", 0]);
  });

  test("follows other regions while one is unreachable, and drops a region that is removed", async () => {
    await answer("eu2 us4");
    await run({ EmbeddedTmpl });
    await answer("ap1 us5", { missing: ["eu"] });
    expect(file()).toBe("ap1 eu2 us5 ");
    await answer("ap1 us5");
    expect([file(), state.Restarts]).toEqual(["ap1 us5 ", 2]);
  });

  test("uses a read replica for a region that the task never saw, but not for one that was empty", async () => {
    await answer("us4", { missing: ["eu"] });
    await run({ EmbeddedTmpl });
    await answer("us4", { missing: ["eu"] });
    await answer("ap1 eu2 us4", { Copied: ["ap", "eu"] });
    expect(file()).toBe("eu2 us4 ");
  });

  test("is the only lookup whose instances have a Region, so the others render as in Nomad", async () => {
    await answer("us4");
    await run({ EmbeddedTmpl: '{{ nomadService "db" | toJSON }}\n{{ nomadService "db|all|passing" | toJSON }}' });
    const [own, all] = file()
      .split("\n")
      .map((line) => JSON.parse(line)[0]);
    expect(own).not.toHaveProperty("Region");
    expect(all).toEqual({ ...own, Region: "us" });
  });
});

describe("a change while the task runs", () => {
  const EmbeddedTmpl = '{{ with nomadVar "v" }}{{ .a }}{{ end }}';

  async function change(): Promise<void> {
    region.setVariable("v", { a: "2" });
    await settle();
    await clock.advance(1000);
    await clock.advance(0);
  }

  beforeEach(() => region.setVariable("v", { a: "1" }));

  test("restarts the task once for a burst of changes, with the new environment", async () => {
    await run({ EmbeddedTmpl: `A=${EmbeddedTmpl}`, Envvars: true });
    region.setVariable("v", { a: "x" });
    await settle();
    await clock.advance(900);
    expect(file()).toBe("A=1");
    await change();
    expect(state).toMatchObject({ State: "running", Restarts: 1 });
    expect(texts()).toContain("Template with change_mode restart re-rendered");
    expect(envs.map(({ A }) => A)).toEqual(["1", "2"]);
  });

  const pending = async () => (await runner.requests.pending(new AbortController().signal)).Tasks.main;

  test("is pending from its arrival, through the wait and the splay, until the task runs again", async () => {
    await run({ EmbeddedTmpl, Splay: 60e9 }, {}, 0.5);
    expect(await pending()).toBeUndefined();
    region.setVariable("v", { a: "2" });
    await settle();
    expect([file(), await pending()]).toEqual(["1", "a change of template local/out is about to take effect"]);
    await clock.advance(1000);
    expect([file(), state.Restarts, await pending()]).toEqual(["2", 0, expect.stringContaining("about to")]);
    await clock.advance(60_000);
    await clock.advance(0);
    expect([state.State, state.Restarts, await pending()]).toEqual(["running", 1, undefined]);
  });

  test("is pending while it has reached the servers but not the node", async () => {
    await run({ EmbeddedTmpl });
    // The next blocking query fails, and is not tried again before the clock moves.
    region.failure = new Error("no leader");
    region.setVariable("other", {});
    await settle();
    region.failure = undefined;
    region.setVariable("v", { a: "2" });
    expect(await pending()).toBe("a change of nomad.var(v@default) has not reached its templates yet");
  });

  test.each<[string, Partial<Template>, Record<string, string>]>([
    ["with noop", { ChangeMode: "noop" }, { a: "2" }],
    ["with once", { Once: true }, { a: "2" }],
    ["if the text stays the same", {}, { a: "1", b: "2" }],
  ])("is not pending %s", async (_, template, items) => {
    await run({ EmbeddedTmpl, ...template });
    region.setVariable("v", items);
    await settle();
    expect(await pending()).toBeUndefined();
  });

  test("with change_mode signal, writes the file and signals the task", async () => {
    await run({ EmbeddedTmpl, ChangeMode: "signal", ChangeSignal: "SIGUSR1" });
    await change();
    expect([signals, file(), state.Restarts]).toEqual([["SIGUSR1"], "2", 0]);
  });

  test("with change_mode noop, only writes the file", async () => {
    await run({ EmbeddedTmpl, ChangeMode: "noop" });
    await change();
    expect([signals, file(), state.Restarts]).toEqual([[], "2", 0]);
  });

  test("does nothing if the text stays the same, or if a variable goes missing", async () => {
    await run({ EmbeddedTmpl });
    region.setVariable("other", { a: "2" });
    await settle();
    await clock.advance(1000);
    region.setVariable("v", undefined);
    await settle();
    await clock.advance(1000);
    expect([file(), state.Restarts]).toEqual(["1", 0]);
  });

  test("is ignored by a template with once", async () => {
    await run({ EmbeddedTmpl, Once: true });
    await change();
    expect([file(), region.waiting()]).toEqual(["1", 0]);
  });

  test("with fail_on_error, fails the task if the change script cannot run", async () => {
    const script = ChangeScript.create({ Command: "/bin/false", FailOnError: true });
    await run({ EmbeddedTmpl, ChangeMode: "script", ChangeScript: script });
    await change();
    expect(texts().join("\n")).toContain("script /bin/false with arguments [] failed: ");
    expect(state).toMatchObject({ State: "dead", Failed: true });
  });

  test("is no longer watched for once the task has ended", async () => {
    await run({ EmbeddedTmpl });
    expect(region.waiting()).toBe(1);
    await runner.stop();
    expect([region.waiting(), clock.pending()]).toEqual([0, 0]);
  });
});
