// `SteppeContainer` and the containers that join it. The gate runs only examples/testing/joined-container.test.ts.
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DEADLINE_MS, eventually } from "@steppe/runtime/internal";
import { runChaos, type StartedSteppeContainer, SteppeContainer } from "steppe/testing";
import { AbstractStartedContainer, GenericContainer, Wait } from "testcontainers";
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { buildImages, findEngine, ROOT } from "./engine.ts";
import { engineContents } from "./engine-contents.ts";
import { docker } from "./sleepers.ts";

const SMALLEST = { regions: ["us"], natsNodes: 0, clients: 0, logFolder: false } as const;
const smallest = () => new SteppeContainer().withOptions(SMALLEST);

/** Written like a testcontainers module. */
class CliContainer extends GenericContainer {
  constructor() {
    super("steppe:dev");
    this.withEntrypoint(["sleep", "3600"]).withWaitStrategy(Wait.forSuccessfulCommand("true"));
  }

  override async start(): Promise<StartedCliContainer> {
    return new StartedCliContainer(await super.start());
  }
}

class StartedCliContainer extends AbstractStartedContainer {
  /** Throws if the command fails. */
  async run(command: string): Promise<string> {
    const { exitCode, output } = await this.exec(["sh", "-c", command]);
    if (exitCode !== 0) throw new Error(output);
    return output.trim();
  }
}

let contentsBefore: readonly string[] = [];
const leftovers = () => engineContents().filter((name) => !contentsBefore.includes(name));

beforeAll(() => {
  process.env.DOCKER_HOST = findEngine();
  process.env.TESTCONTAINERS_RYUK_DISABLED = "true";
  buildImages();
});

beforeEach(() => {
  contentsBefore = engineContents();
});

/** Runs the script in a Node process of its own, with `SteppeContainer` and, as `tc`, testcontainers. */
function runScript(script: string, env: NodeJS.ProcessEnv = {}): Promise<{ stdout: string; stderr: string }> {
  const imports = 'import { SteppeContainer } from "@steppe/library"; import * as tc from "testcontainers";';
  const args = ["--input-type=module", "-e", `${imports}\n${script}`];
  return new Promise((resolve) => {
    execFile(process.execPath, args, { cwd: ROOT, env: { ...process.env, ...env } }, (_, stdout, stderr) =>
      resolve({ stdout, stderr }),
    );
  });
}

describe("with access control, and two servers in EU", () => {
  let steppe: StartedSteppeContainer;
  beforeAll(async () => {
    const eu = { name: "EU", natsNodes: 1, servers: 2, workers: 0 } as const;
    steppe = await smallest().withRegions("us", eu).withAcl().withStartupTimeout(DEADLINE_MS).start();
  });
  afterAll(() => steppe?.stop());

  test("a module's container keeps its type, and gets the region's variables and labels", async () => {
    await using cli = await steppe.join("EU", new CliContainer().withNetworkAliases("cli")).start();

    expect(await cli.run("echo $NOMAD_ADDR $NOMAD_REGION")).toBe("http://eu-api:4646 EU");
    expect(await cli.run("steppe acl token self")).toContain(steppe.getToken());
    expect(cli.getLabels()).toMatchObject({ "steppe.cluster": steppe.getNetwork().getName(), "steppe.region": "EU" });
    expect(cli.getNetworkId(steppe.getNetwork().getName())).toBe(steppe.getNetwork().getId());
  });

  test("the user's variables take precedence, whether set before or after joining", async () => {
    const joined = steppe.join("us", new CliContainer().withEnvironment({ NOMAD_TOKEN: "" }));
    await using cli = await joined.withEnvironment({ NOMAD_REGION: "EU" }).start();

    expect(await cli.run("node -p process.env.NOMAD_REGION")).toBe("EU");
    await expect(cli.run("steppe job status")).rejects.toThrow("missing list-jobs");
  });

  test("a builder that joins a second region gets that region's address", async () => {
    const builder = new CliContainer();
    await using first = await steppe.join("us", builder).start();
    await using second = await steppe.join("EU", builder).start();

    const read = "node -p process.env.NOMAD_ADDR";
    expect([await first.run(read), await second.run(read)]).toEqual(["http://us-api:4646", "http://eu-api:4646"]);
  });

  test("a container that only uses the network reaches the internal URL", async () => {
    await using cli = await new CliContainer().withNetwork(steppe.getNetwork()).start();

    expect(await cli.run(`wget -qO- ${steppe.getInternalUrl("us")}/v1/regions`)).toBe('["EU","us"]');
  });

  test("an unknown region is rejected", () => {
    expect(() => steppe.join("ap", new CliContainer())).toThrow("unknown region ap: expected one of us, EU");
  });

  test("API faults reach the host's URL, and not a joined container", async () => {
    await using cli = await steppe.join("us", new CliContainer()).start();
    await steppe.getCluster().apply("api-reset us");
    onTestFinished(() => steppe.getCluster().heal());

    await expect(fetch(`${steppe.getUrl("us")}/v1/regions`)).rejects.toThrow();
    await cli.run("steppe var list");
  });

  test.each(["EU/server-1", "EU/server-2"])("a joined container writes again while %s is dead", async (server) => {
    await using cli = await steppe.join("EU", new CliContainer()).start();
    await steppe.getCluster().kill(server);

    await eventually("a write succeeds", () => cli.run("steppe var put -force key a=b"));
    await steppe.getCluster().restart(server);
    await steppe.getCluster().ready(DEADLINE_MS);
  });

  test("runChaos and the ledger work on its cluster", async () => {
    const result = await runChaos(steppe.getCluster(), { steps: ["cut EU -at 0s -for 1s"] });

    expect(result.verdict).toBe("passed");
    expect((await steppe.getCluster().ledger.assertIntact()).confirmed).toBeGreaterThan(0);
  });
});

test("two clusters are separate, and each can stop before or after its joined container", async () => {
  const builder = smallest();
  const [one, other] = await Promise.all([builder.start(), builder.start()]);
  onTestFinished(async () => void (await Promise.all([one.stop(), other.stop()])));
  await using inOne = await one.join("us", new CliContainer()).start();
  await using inOther = await other.join("us", new CliContainer()).start();
  await inOne.run("steppe var put key a=b");
  await expect(inOther.run("steppe var get key")).rejects.toThrow(/not found/i);

  await Promise.all([one.stop(), one.stop()]);
  expect(await inOne.run("echo running")).toBe("running");
  await inOther.run("steppe var list");
  for (const started of [inOne, inOther, other, other]) {
    await started.stop();
  }

  expect(leftovers()).toEqual([]);
  expect(() => one.join("us", new CliContainer())).toThrow("has been stopped");
  expect(() => one.getUrl("us")).toThrow("has been stopped");
  expect(() => one.getNetwork()).toThrow("has been stopped");
});

test("a start that fails or times out gives the reason, and leaves nothing", async () => {
  const config = () => ({ server: { heartbeat_grace: "soon" } });

  await expect(smallest().withOptions({ config }).start()).rejects.toThrow("heartbeat_grace");
  await expect(smallest().withStartupTimeout(1000).start()).rejects.toThrow("did not start within 1000 ms");
  expect(leftovers()).toEqual([]);
});

test("a start is rejected if testcontainers uses another engine than the docker CLI", async () => {
  const emptyEngine = createServer(({ url = "" }, response) => {
    response.writeHead(url.includes("/info") ? 200 : 404, { "Content-Type": "application/json" }).end("{}");
  });
  await once(emptyEngine.listen(0, "127.0.0.1"), "listening");
  const home = mkdtempSync(join(tmpdir(), "steppe-home-"));
  onTestFinished(() => {
    emptyEngine.close();
    rmSync(home, { recursive: true });
  });
  const { port } = emptyEngine.address() as AddressInfo;
  writeFileSync(join(home, ".testcontainers.properties"), `tc.host=tcp://127.0.0.1:${port}\n`);

  const start = `await new SteppeContainer().withOptions(${JSON.stringify(SMALLEST)}).start();`;
  const { stderr } = await runScript(start, { HOME: home });

  expect(stderr).toContain("testcontainers and the docker CLI use different Docker engines");
  expect(leftovers()).toEqual([]);
});

test("after SIGKILL the watchdog removes the cluster, and leaves the joined container to Ryuk", async () => {
  const { stdout: name } = await runScript(`
    const steppe = await new SteppeContainer().withOptions(${JSON.stringify(SMALLEST)}).start();
    const wait = tc.Wait.forSuccessfulCommand("true");
    const builder = new tc.GenericContainer("steppe:dev").withEntrypoint(["sleep", "3600"]).withWaitStrategy(wait);
    const joined = await steppe.join("us", builder).start();
    process.stdout.write(joined.getName().slice(1), () => process.kill(process.pid, "SIGKILL"));`);
  onTestFinished(() => void docker("rm", "--force", name));

  await eventually(() => expect(leftovers()).toEqual([name]));
  expect(docker("inspect", "--format={{json .Config.Labels}}", name)).toContain("org.testcontainers.session-id");
});

test("a joined container crashes with its region, and comes back at its mapped port", async () => {
  await using steppe = await smallest().start();
  const server = new GenericContainer("steppe:dev")
    .withEntrypoint(["node", "-e", "http.createServer((_, response) => response.end()).listen(8080)"])
    .withExposedPorts(8080)
    .withWaitStrategy(Wait.forHttp("/", 8080));
  await using joined = await steppe.join("us", server).start();
  const visit = () => fetch(`http://${joined.getHost()}:${joined.getMappedPort(8080)}/`);

  const { containers } = await steppe.getCluster().apply("crash us");
  expect(containers).toEqual([joined.getName().replace(/^\//, "")]);
  await expect(visit()).rejects.toThrow();

  await steppe.getCluster().restart("us");
  await eventually(async () => expect((await visit()).status).toBe(200));
});
