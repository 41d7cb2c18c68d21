// A real Traefik that reads the labels of the test's engine, beside a cluster's copy of the project.
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { ContainerCluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { newFolder } from "../chaos/databases/example.ts";
import { composeIn, prepareCompose, REDIS_IMAGE } from "./compose-projects.ts";
import { docker } from "./sleepers.ts";
import { buildOnSmallImage } from "./small-image.ts";
import { userData } from "./user-data.ts";

const IMAGE = "steppe-test/traefik";
/** Traefik needs no library, but does need the loader, which `ldd` lists only for other programs. */
const FILL = `mkdir bin
cp -L "$(command -v traefik)" bin
cp -L --parents $(ldd /bin/sh | grep -o '/[^ ]* (' | tr -d '(') .`;

beforeAll(() => {
  prepareCompose();
  buildOnSmallImage(IMAGE, FILL, 80);
});

const CONSTRAINT = "Label(`com.docker.compose.project`,`shop`)";
const FILE = "{ api: { insecure: true }, providers: { docker: {} } }";
const socketMount = (): string => `${process.env.DOCKER_HOST?.replace("unix://", "")}:/var/run/docker.sock`;

function writeProject(name: string, services: readonly ("app" | "proxy")[], ofProxy: object = {}): string {
  const all = {
    app: {
      image: REDIS_IMAGE,
      stop_signal: "SIGKILL",
      labels: { "traefik.http.services.app.loadbalancer.server.port": "80" },
    },
    proxy: {
      image: IMAGE,
      stop_signal: "SIGKILL",
      command: "traefik --providers.docker --api.insecure",
      volumes: [socketMount()],
      ...ofProxy,
    },
  };
  const folder = newFolder();
  const project = { name, services: Object.fromEntries(services.map((it) => [it, all[it]])) };
  writeFileSync(join(folder, "compose.yaml"), JSON.stringify(project));
  onTestFinished(() => void composeIn(folder, "down"));
  return folder;
}

async function startCopy(compose: string, composeMounts = {}): Promise<ContainerCluster> {
  const options = { regions: ["eu"], servers: 1, natsNodes: 0, clients: 0, logFolder: false } as const;
  const cluster = await ContainerCluster.start({ ...options, compose, composeMounts, composeRegions: { app: "eu" } });
  onTestFinished(() => cluster.close());
  return cluster;
}

/** The addresses to which the Traefik in this container sends the requests for `app`. */
function serversIn(proxy: string): string[] {
  const answer = docker("exec", proxy, "wget", "-qO-", "127.0.0.1:8080/api/http/services/app@docker");
  return JSON.parse(answer).loadBalancer.servers.map(({ url }: { url: string }) => new URL(url).hostname);
}

const addressOf = (container: string): string =>
  docker("inspect", "--format={{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}", container);

test("the user's Traefik does not route to the copy", async () => {
  const shop = writeProject("shop", ["app"]);
  composeIn(shop, "up", "--detach");
  await startCopy(shop);
  // Started last, so that its first configuration has every container.
  composeIn(writeProject("edge", ["proxy"]), "up", "--detach");
  expect(await eventually(() => serversIn("edge-proxy-1"))).toEqual([addressOf("shop-app-1")]);
});

test("the project's own Traefik routes only to the copy, which does not start beside the user's Traefik", async () => {
  const shop = writeProject("shop", ["app", "proxy"]);
  composeIn(shop, "up", "--detach");
  await expect(startCopy(shop)).rejects.toThrow(
    "the Traefik in the container shop-proxy-1 would route to the cluster's",
  );
  composeIn(shop, "stop", "proxy");
  const copy = `${(await startCopy(shop)).networkName}-compose`;
  const expected = [addressOf(`${copy}-app-1`)];
  await eventually(() => expect(serversIn(`${copy}-proxy-1`)).toEqual(expected));
});

test.each([
  {
    command: [
      "traefik",
      "--providers.docker.network",
      "shop_default",
      "--providers.docker.constraints",
      CONSTRAINT,
      "--api.insecure",
      "true",
    ],
  },
  {
    command: "traefik",
    environment: { TRAEFIK_API_INSECURE: "true", TRAEFIK_PROVIDERS_DOCKER_CONSTRAINTS: CONSTRAINT },
  },
])("with %j, each project's Traefik routes to its own", async (proxy) => {
  const shop = writeProject("shop", ["app", "proxy"], proxy);
  composeIn(shop, "up", "--detach");
  const before = await userData(shop);

  const cluster = await startCopy(shop);

  for (const project of ["shop", `${cluster.networkName}-compose`])
    await eventually(() => expect(serversIn(`${project}-proxy-1`)).toEqual([addressOf(`${project}-app-1`)]));
  await cluster.close();
  expect(await userData(shop)).toEqual(before);
});

test.each([
  ["a script", { command: ["sh", "-c", "traefik --providers.docker"] }],
  ["a flag that hides its variables", { command: "traefik --ping", environment: { TRAEFIK_PROVIDERS_DOCKER: "true" } }],
  ["a flag that names a file", { command: "traefik --providers.docker --configFile /conf.yml" }],
])("a Traefik with %s is refused", (_, proxy) =>
  expect(startCopy(writeProject("shop", ["app", "proxy"], proxy))).rejects.toThrow("docker.sock=shared"),
);

test.each(["running", "stopped"])(
  "a Traefik with a file and flags is refused while the project is %s",
  async (state) => {
    const shop = writeProject("shop", ["app", "proxy"], {
      command: ["traefik", `--providers.docker.constraints=${CONSTRAINT}`],
      volumes: [socketMount(), "./traefik.yml:/etc/traefik/traefik.yml"],
    });
    writeFileSync(join(shop, "traefik.yml"), FILE);
    composeIn(shop, "up", state === "running" ? "--detach" : "--no-start");
    const before = await userData(shop);

    await expect(startCopy(shop)).rejects.toThrow(
      state === "running" ? "shop-proxy-1 would route to the cluster's" : "proxy could route to your own containers",
    );

    expect(await userData(shop)).toEqual(before);
  },
);

test("the user's Traefik is not confined by a constraint that follows a stray word", async () => {
  const flags = ["--providers.docker", "--api.insecure", "true", `--providers.docker.constraints=${CONSTRAINT}`];
  composeIn(writeProject("edge", ["app", "proxy"], { command: ["traefik", ...flags] }), "up", "--detach");
  await eventually(() => expect(serversIn("edge-proxy-1")).toEqual([addressOf("edge-app-1")]));

  await expect(startCopy(writeProject("shop", ["app", "proxy"]))).rejects.toThrow("edge-proxy-1 would route to");
});

test("a Traefik with a file in its image starts only if the user shares the socket, and then sees all projects", async () => {
  const input = `FROM ${IMAGE}\nWORKDIR /srv\nRUN echo '${FILE}' >traefik.yaml`;
  execFileSync("docker", ["build", "-q", "-t", `${IMAGE}:file`, "-"], { input, stdio: "pipe" });
  const shop = writeProject("shop", ["app", "proxy"], { image: `${IMAGE}:file` });
  composeIn(shop, "up", "--detach", "app");

  await expect(startCopy(shop)).rejects.toThrow("the Traefik proxy could route to your own containers");

  const { networkName } = await startCopy(shop, { "docker.sock": "shared" });
  await eventually(() => expect(serversIn(`${networkName}-compose-proxy-1`)).toContain(addressOf("shop-app-1")));
});
