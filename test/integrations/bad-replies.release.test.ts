// Every client of an outside service meets every bad reply, from a real server on loopback. An uncaught exception or an
// unhandled rejection, which would end an agent, fails the run; a call that hangs or reads without end times out.
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { type HttpRegion, openHttpRegion } from "@steppe/agent/internal";
import {
  Answers,
  ConsulRegistry,
  compileDockerOptions,
  contextOf,
  createStepClock,
  DockerDriver,
  Engine,
  fetchArtifact,
  fetchInChildProcess,
  fixedJitter,
  probeNetwork,
  pullImage,
  type RunningTask,
  type StepClock,
  settle,
  silent,
  VaultStep,
  watchNeighbours,
} from "@steppe/node-agent/internal";
import { Node, Vault } from "@steppe/proto";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { BAD_REPLIES, type BadReply, REDIRECT_TARGET, reply, withWrongTypes } from "./bad-replies.ts";
import { GOOD_REPLIES } from "./good-replies.ts";
import { consulAt, serve, vaultAt } from "./loopback.ts";
import { DISCOVERY, logInByJwt, logInByOidc, type Put, providerReplies, type Reply } from "./provider.ts";

/** A server that is healthy but for one path, and what a client needs to call it. */
interface World {
  readonly address: string;
  readonly clock: StepClock;
  /** Aborts when the test ends. */
  readonly signal: AbortSignal;
  readonly dir: string;
  /** The paths requested so far. */
  readonly requests: readonly string[];
  /** All bad replies for the path, by name. */
  readonly faults: readonly Fault[];
  /** The bad reply that the faulty path currently sends, or undefined for a healthy reply. */
  fault: Fault | undefined;
}

type Fault = readonly [name: string, send: BadReply];

const TIMEOUT_MS = 5_000;
/** Replies that transfer many megabytes and fail in the transport. Only one path of each client gets them. */
const COSTLY = /endless|million/;
const WRONG_TYPE = "wrong type";

let region: HttpRegion;
let put: Put;

beforeAll(async () => {
  region = await openHttpRegion({ acl: true, keyring: true });
  const { SecretID } = (await region.call("PUT", "/v1/acl/bootstrap")).json;
  put = (path, body) => region.call("PUT", path, body, { "X-Nomad-Token": SecretID });
  await eventually(() => expect(region.replica.view.rootKeys.active).toBeDefined());
});
afterAll(() => region.close());

/** Timeouts are mocked: they fire when the server sends a "slow" reply, and never otherwise. */
async function openWorld(faultyPath: string, withCostly: boolean): Promise<World> {
  let deadline = new AbortController();
  const timeouts = vi.spyOn(AbortSignal, "timeout").mockImplementation(() => AbortSignal.any([deadline.signal]));
  const requests: string[] = [];
  const server = await serve(async (request, response) => {
    const [path = ""] = (request.resume().url ?? "").split("?");
    requests.push(path);
    const good = replies[path] ?? {};
    const body = Buffer.isBuffer(good) ? good : Buffer.from(JSON.stringify(good));
    const healthy = request.headers.upgrade
      ? reply(101, "", { Connection: "Upgrade", Upgrade: "tcp" })
      : reply(200, body);
    const [name, send] = (path === faultyPath && world.fault) || ["", healthy];
    send(response, body);
    if (response.statusCode === 101) request.socket.end();
    if (!name.startsWith("slow")) return;
    const passing = deadline;
    deadline = new AbortController();
    await settle();
    passing.abort(new DOMException("timed out", "TimeoutError"));
    await world.clock.advance(TIMEOUT_MS);
  });
  const { address } = server;
  const replies = { ...GOOD_REPLIES, ...(await providerReplies(address)) };
  const mistyped = withWrongTypes(replies[faultyPath]).map((it) => JSON.stringify(it));
  const faults = [
    ...Object.entries(BAD_REPLIES).filter(([name]) => withCostly || !COSTLY.test(name)),
    ...mistyped.map((it): Fault => [`${WRONG_TYPE}: ${it}`, reply(200, it)]),
  ];
  const ended = new AbortController();
  const dir = mkdtempSync(join(tmpdir(), "steppe-replies-"));
  const world: World = {
    address,
    clock: createStepClock(),
    signal: ended.signal,
    dir,
    requests,
    faults,
    fault: undefined,
  };
  onTestFinished(() => {
    ended.abort();
    timeouts.mockRestore();
    server[Symbol.dispose]();
    rmSync(dir, { recursive: true });
  });
  return world;
}

async function login(pending: Promise<Reply>): Promise<void> {
  const { status, text } = await pending;
  if (status !== 200) throw new Error(text);
}

function dockerDriver({ address, clock }: World, logger = silent): DockerDriver {
  const options = compileDockerOptions({ endpoint: address });
  return new DockerDriver({ options, nodeId: "n", machine: { cpuTotalMhz: 1, coreCount: 1 }, clock, logger });
}

function pull({ address, clock, signal }: World): Promise<void> {
  const limits = { timeoutMs: TIMEOUT_MS, silentMs: TIMEOUT_MS };
  return pullImage(
    new Engine(address, {}),
    { repository: "app", tag: "1" },
    undefined,
    limits,
    clock,
    () => {},
    signal,
  );
}

async function exec(world: World): Promise<number> {
  const { exitCode } = await dockerDriver(world).exec(contextOf(world.dir, {}), ["true"], false).exited;
  if (exitCode === 126) throw new Error("the command was not run");
  return exitCode;
}

/** Copies the output of a container that has ended. Rejects with the driver's first warning. */
async function copyOutput(world: World): Promise<void> {
  const warned = Promise.withResolvers<Error>();
  const driver = dockerDriver(world, { ...silent, warn: (_, message) => warned.resolve(new Error(message)) });
  const context = contextOf(mkdtempSync(join(world.dir, "task-")), {});
  const handle = await driver.recover(context, { container: "c", image: "app" });
  const outcome = Promise.race([warned.promise, handle?.exited]);
  while (world.fault?.[0].startsWith("slow") && !world.signal.aborted) {
    if (await Promise.race([outcome, world.clock.advance(1000)])) break;
  }
  const result = await outcome;
  handle?.detach?.();
  if (result instanceof Error) throw result;
}

async function artifact(
  { address, dir, clock, signal, fault }: World,
  options: Record<string, string>,
): Promise<string> {
  const [root, scratch] = [mkdtempSync(join(dir, "task-")), mkdtempSync(join(dir, "scratch-"))];
  const limits = { timeoutMs: TIMEOUT_MS, downloadBytesMax: 2 ** 20, unpackedBytesMax: 2 ** 20, filesMax: 10 };
  const destination = { root, path: join(root, "local") };
  const request = { source: `${address}/app.gz`, options, headers: {}, mode: "any", destination, scratch, limits };
  // The parent of the fetching process enforces the timeout, so only slow replies need a child process.
  await (fault?.[0].startsWith("slow") ? fetchInChildProcess(request, {}, clock, signal) : fetchArtifact(request));
  return readFileSync(join(destination.path, "app"), "utf8");
}

async function httpCheck({ address, signal }: World): Promise<void> {
  const place = { host: "127.0.0.1", port: Number(new URL(address).port), path: "/health", tls: false, verify: true };
  const { ok } = await probeNetwork(
    { kind: "http", ...place, method: "GET", headers: {}, body: "" },
    TIMEOUT_MS,
    signal,
  );
  if (!ok) throw new Error("unhealthy");
}

/** `accepts` matches the names of the bad replies that this call may treat as success. */
type Client = readonly [service: string, path: string, call: (world: World) => Promise<unknown>, accepts?: RegExp];

/** `accepts` for a call that checks only the status code. */
const ANY_BODY = /empty: [23]|matching length|nesting|million|malformed: (not gzip|HTML|not UTF|null|a)/;
const DOCKER_READS = [
  "/version",
  "/info",
  "/images/app/json",
  "/containers/json",
  "/containers/c/json",
  "/containers/c/stats",
];

const CLIENTS: readonly Client[] = [
  ["JWT login", "/jwks", (w) => login(logInByJwt(put, { JWKSURL: `${w.address}/jwks` }))],
  ["JWT login", DISCOVERY, (w) => login(logInByJwt(put, { OIDCDiscoveryURL: w.address }))],
  ...[DISCOVERY, "/token", "/jwks", "/userinfo"].map(
    (path): Client => ["OIDC login", path, (w) => login(logInByOidc(put, w.address))],
  ),
  ["Vault", "/v1/sys/seal-status", (w) => vaultAt(w.address).status(w.signal)],
  ["Vault", "/v1/auth/jwt-nomad/login", (w) => vaultAt(w.address).login("jwt", "")],
  ["Vault", "/v1/auth/token/create", (w) => vaultAt(w.address).childToken("task", ["p"], "")],
  ["Vault", "/v1/sys/internal/ui/mounts/kv/a", (w) => vaultAt(w.address).versioned("kv/a", "t", w.signal)],
  ["Vault", "/v1/sys/leases/renew", (w) => vaultAt(w.address).renewLease("l", "t", w.signal)],
  ["Vault", "/v1/secret", (w) => vaultAt(w.address).list("secret", "t", w.signal)],
  ["Vault", "/v1/secret/a", (w) => vaultAt(w.address).read("secret/a", "t", w.signal)],
  ["Vault write", "/v1/secret/a", (w) => vaultAt(w.address).write("secret/a", {}, "t", w.signal), /empty: 2|: null/],
  ["Consul", "/v1/kv/a", (w) => consulAt(w.address).key("a", {}).fetch(0, w.signal)],
  ["Consul", "/v1/catalog/services", (w) => consulAt(w.address).services({}).fetch(0, w.signal)],
  [
    "Consul",
    "/v1/health/service/db",
    (w) => consulAt(w.address).service("db", { tag: "", dc: "", near: "" }).fetch(0, w.signal),
  ],
  ...DOCKER_READS.map((path): Client => ["Docker", path, (w) => new Engine(w.address, {}).get(path)]),
  ["Docker", "/containers/create", (w) => new Engine(w.address, {}).post("/containers/create")],
  // The driver inspects the image after a pull or a load, which shows whether it arrived.
  ["Docker pull", "/images/create", pull, /empty: [23]/],
  [
    "Docker load",
    "/images/load",
    async (w) => void (await new Engine(w.address, {}).upload("/images/load", Readable.from(["tar"]))),
    ANY_BODY,
  ],
  ["Docker", "/containers/t-a/exec", exec],
  ["Docker attach", "/exec/e/start", exec, /status 101/],
  ["Docker", "/exec/e/json", exec],
  ["Docker output", "/containers/c/logs", copyOutput, ANY_BODY],
  ["artifact", "/app.gz", (w) => artifact(w, {})],
  ["artifact", "/sums", (w) => artifact(w, { checksum: "file:sums" })],
  ["HTTP check", "/health", httpCheck, new RegExp(`${ANY_BODY.source}|endless body|redirected`)],
];

test.for(CLIENTS)(
  "%s, %s: every bad reply fails the call with a short reason",
  async ([service, path, call, accepts]) => {
    const world = await openWorld(path, CLIENTS.find(([name]) => name === service)?.[1] === path);
    const good = await call(world);
    for (const fault of world.faults) {
      const [name] = fault;
      world.fault = fault;
      const outcome = await call(world).catch((error: unknown) => error);
      if (outcome instanceof Error) {
        expect.soft(outcome.message, name).toMatch(/^.{1,1200}$/s);
        expect.soft(outcome.message, name).not.toMatch(/Cannot (read|destructure)|is not (a function|iterable)/);
      } else if (name.startsWith(WRONG_TYPE)) expect.soft(outcome, name).toEqual(good);
      else expect.soft(accepts?.test(name), `accepted ${name}`).toBe(true);
    }
    world.fault = undefined;
    expect(await call(world)).toEqual(good);
    expect(region.errors).toEqual([]);
    expect(world.requests.includes(REDIRECT_TARGET)).toBe(/artifact|login|HTTP check/.test(service));
  },
);

/** Starts a background loop, and returns a function that reads the loop's result so far. */
type Loop = (world: World) => Promise<() => unknown>;

const keepVaultToken: Loop = async ({ address, clock, dir, signal }) => {
  const vault = Vault.create({ Policies: ["p"] });
  const step = new VaultStep({
    api: vaultAt(address),
    vault,
    identity: undefined,
    clock,
    random: fixedJitter(),
    logger: silent,
  });
  signal.addEventListener("abort", () => step.close());
  await step.run({ context: contextOf(dir, {}), recovered: false, signal, note: () => {}, task: {} as RunningTask });
  return () => (step.token() === "task-token" ? undefined : step.token());
};

const followKey: Loop = async ({ address, clock, signal }) => {
  const query = consulAt(address).key("a", {});
  const answers = new Answers({ changed: () => {}, clock, random: fixedJitter(), logger: silent });
  signal.addEventListener("abort", () => answers.close());
  answers.follow(new Map([[query.name, query]]), false);
  return () => answers.recall(query);
};

const fingerprint: Loop = async ({ address, clock, signal }) => {
  const node = Node.create();
  void watchNeighbours(node, { consul: consulAt(address), vault: undefined }, () => {}, clock, signal);
  return () => node.Attributes["consul.version"];
};

const syncServices: Loop = async ({ address, clock, requests }) => {
  const registry = new ConsulRegistry(consulAt(address), "n", clock, silent);
  registry.start();
  onTestFinished(() => registry.close());
  return () => requests.find((path) => path.includes("deregister"));
};

const watchDocker: Loop = async (world) => {
  let version: string | undefined;
  dockerDriver(world).watch(({ attributes }) => {
    version = attributes.version;
  }, world.signal);
  return () => version;
};

const removeDangling: Loop = async (world) => {
  dockerDriver(world).watch(() => {}, world.signal);
  return () => world.requests.find((path) => path === "/containers/left");
};

const awaitContainer: Loop = async (world) => {
  const context = contextOf(world.dir, { logs: { disabled: true, filesMax: 1, fileBytesMax: 1 } });
  const handle = await dockerDriver(world).recover(context, { container: "c", image: "app" });
  onTestFinished(() => handle?.detach?.());
  let exit: unknown;
  void handle?.exited.then(({ exitCode }) => {
    exit = { exitCode };
  });
  return () => exit;
};

const LOOPS: readonly (readonly [name: string, path: string, start: Loop, result: unknown])[] = [
  ["Vault token renewal", "/v1/auth/token/renew-self", keepVaultToken, "renewed"],
  ["Consul key of a template", "/v1/kv/a", followKey, { value: "1" }],
  ["Consul fingerprint", "/v1/agent/self", fingerprint, "1.21.0"],
  ["Consul registration", "/v1/agent/services", syncServices, "/v1/agent/service/deregister/left"],
  ["Docker health", "/version", watchDocker, "28.5.2"],
  ["Docker garbage collection", "/containers/json", removeDangling, "/containers/left"],
  ["Docker exit status", "/containers/c/json", awaitContainer, { exitCode: 3 }],
  ["Docker exit status", "/containers/c/wait", awaitContainer, { exitCode: 3 }],
];

test.for(LOOPS)("%s, %s: the loop acts on no bad reply, and recovers", async ([, path, start, result]) => {
  const world = await openWorld(path, path.endsWith("/wait"));
  world.fault = world.faults[0];
  const achieved = await start(world);
  const asked = (): number => world.requests.filter((it) => it === path).length;
  const runUntil = async (isDone: () => boolean): Promise<void> => {
    while (!isDone() && !world.signal.aborted) await world.clock.advance(60_000);
  };
  for (const fault of world.faults) {
    world.fault = fault;
    const before = asked();
    await runUntil(() => asked() > before || achieved() !== undefined);
    expect(achieved(), `before ${fault[0]}`).toBeUndefined();
  }
  world.fault = undefined;
  await runUntil(() => achieved() !== undefined);
  expect(achieved()).toEqual(result);
});

test.each([200, 404])("Consul: status %i without an index is not taken for a missing key", async (status) => {
  using server = await serve((_, response) => response.writeHead(status).end("[]"));
  await expect(consulAt(server.address).key("a", {}).fetch(0, new AbortController().signal)).rejects.toThrow(
    "X-Consul-Index",
  );
});
