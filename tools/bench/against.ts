// This checkout against an earlier commit: the same load on each in turn, so that the machine drops out of the ratio.
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { steppeCommand } from "@steppe/cluster/internal";
import { eventually } from "@steppe/runtime/internal";
import { call } from "../../test/support/api.ts";
import { mockTaskJob } from "../../test/support/jobs.ts";
import { Process } from "../../test/support/process.ts";
import { atRest } from "./live/rest.ts";
import { ROUNDS, SECONDS } from "./live/rounds.ts";
import { needWrk, wrk } from "./live/wrk.ts";
import { median, type Scenario, type Table } from "./scenario.ts";

const ROOT = join(import.meta.dirname, "../..");
const COMMIT = process.env.BENCH_AGAINST ?? "cb24cca";
const COLD_SECONDS = 10;
const WARM_UP_SECONDS = 12;
/** Single starts vary by more than the difference that is looked for. */
const STARTS = 31;
const concurrency = 32;

type Rates = Record<"cold" | "register" | "read" | "forward", number>;

/** Title, what is measured here, and what it is held against. */
const ROWS: readonly (readonly [string, keyof Rates, keyof Rates])[] = [
  ["register distinct jobs", "register", "register"],
  [`the same in a server's first ${COLD_SECONDS} s, against a warm one`, "cold", "register"],
  ["read a job", "read", "read"],
  ["read a job of another region", "forward", "forward"],
];

export const against: Scenario = {
  name: "against",
  summary: "start-up, registering, reading and forwarding, in turns with the commit BENCH_AGAINST (default: cb24cca)",
  async run() {
    needWrk();
    const [own, other] = [await steppeCommand(), commandOf(COMMIT)];
    const startUp = await compareStartUp(own, other);
    const pairs: (readonly [Rates, Rates])[] = [];
    for (let round = 1; round <= ROUNDS; round++) {
      console.error(`round ${round} of ${ROUNDS}`);
      pairs.push([await ratesOf(own), await ratesOf(other)]);
    }
    const rows = ROWS.map(([title, here, there]) => [
      title,
      median(pairs.map(([a]) => a[here])),
      median(pairs.map(([, b]) => b[there])),
      median(pairs.map(([a, b]) => a[here] / b[there])),
    ]);
    const title = `Requests a second, ${concurrency} at once, embedded log`;
    return [startUp, { title, columns: ["what", "this checkout", COMMIT, "ratio"], rows }];
  },
};

export function commandOf(commit: string): readonly string[] {
  const hash = execFileSync("git", ["-C", ROOT, "rev-parse", commit], { encoding: "utf8" }).trim();
  const folder = join(tmpdir(), `steppe-against-${hash}`);
  // Release 5c748c9 has the second layout.
  const built = () => ["dist/steppe.js", "dist/lib/steppe.js"].map((it) => join(folder, it)).find(existsSync);
  if (built() === undefined) {
    console.error(`building ${commit} in ${folder}`);
    mkdirSync(folder, { recursive: true });
    const script = 'git -C "$1" archive "$2" | tar -x && npm ci && node scripts/generate.js && node scripts/build.js';
    execFileSync("sh", ["-c", script, "sh", ROOT, hash], { cwd: folder, stdio: ["ignore", "ignore", "inherit"] });
  }
  return [process.execPath, built() ?? ""];
}

async function compareStartUp(own: readonly string[], other: readonly string[]): Promise<Table> {
  const pairs: (readonly [number, number])[] = [];
  for (let turn = 0; turn < STARTS; turn++) pairs.push([await startUpMs(own), await startUpMs(other)]);
  const row = [
    "from process start until the API answers",
    median(pairs.map(([a]) => a)),
    median(pairs.map(([, b]) => b)),
    median(pairs.map(([a, b]) => a - b)),
  ];
  const title = `Start-up of an empty server in ms, ${STARTS} turns`;
  return { title, columns: ["what", "this checkout", COMMIT, "difference"], rows: [row] };
}

async function startUpMs(command: readonly string[]): Promise<number> {
  const began = performance.now();
  await using server = await startServer(command, "here");
  await answered(`${server.http}/v1/jobs`);
  return performance.now() - began;
}

function answered(url: string): Promise<void> {
  return eventually(`${url} answers`, async () => {
    const { status, text } = await call("GET", url);
    if (status !== 200) throw new Error(text);
  });
}

async function ratesOf(command: readonly string[]): Promise<Rates> {
  return { ...(await writeRates(command)), ...(await readRates(command)) };
}

async function writeRates(command: readonly string[]): Promise<Pick<Rates, "cold" | "register">> {
  await using server = await startServer(command, "here");
  const body = JSON.stringify({ Job: mockTaskJob("@") });
  const rate = async (prefix: string, seconds: number) =>
    (await wrk({ url: `${server.http}/v1/jobs`, concurrency, seconds, register: { prefix, body } })).perSecond;
  const cold = await rate("cold", COLD_SECONDS);
  await rate("warm", WARM_UP_SECONDS - COLD_SECONDS);
  await atRest(server);
  return { cold, register: await rate("measured", SECONDS) };
}

async function readRates(command: readonly string[]): Promise<Pick<Rates, "read" | "forward">> {
  const rate = async (url: string) => {
    await answered(url);
    await wrk({ url, concurrency, seconds: WARM_UP_SECONDS });
    return (await wrk({ url, concurrency, seconds: SECONDS })).perSecond;
  };
  await using there = await startServer(command, "there");
  await call("PUT", `${there.http}/v1/jobs`, { Job: mockTaskJob("web", { count: 0 }) });
  const read = await rate(`${there.http}/v1/job/web`);
  const { body: peers } = await call<string[]>("GET", `${there.http}/v1/status/peers`);
  await using here = await startServer(command, "here", peers);
  return { read, forward: await rate(`${here.http}/v1/job/web?region=there`) };
}

interface Started extends AsyncDisposable {
  readonly http: string;
  readonly pid: number;
}

/** By options that every version knows. */
async function startServer(
  [command = "", ...first]: readonly string[],
  region: string,
  peers: readonly string[] = [],
): Promise<Started> {
  const folder = mkdtempSync(join(tmpdir(), "steppe-bench-"));
  const file = join(folder, "agent.json");
  const config = {
    region,
    data_dir: folder,
    bind_addr: "127.0.0.1",
    advertise: { http: "127.0.0.1", rpc: "127.0.0.1" },
    ports: { http: 0, rpc: 0 },
    server: { enabled: true, num_schedulers: 1, join: peers },
  };
  writeFileSync(file, JSON.stringify(config));
  const agent = new Process("steppe", command, [...first, "agent", "-log-json", "-config", file], {});
  const { http } = await agent.line(({ msg }) => msg === "agent started");
  return {
    http: `http://${http}`,
    pid: agent.pid ?? 0,
    async [Symbol.asyncDispose]() {
      await agent.stop(60_000);
      rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
    },
  };
}
