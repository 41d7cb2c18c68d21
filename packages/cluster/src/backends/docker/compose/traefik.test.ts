import { expect, test } from "vitest";
import type { Model } from "./model.ts";
import type { Network } from "./networks.ts";
import { withOwnRoutes } from "./traefik.ts";

const ROUTE = { "traefik.http.routers.app.rule": "Host(`app`)" };
const OF_COPY = "Label(`com.docker.compose.project`,`copy`)";
const CONFINED = `--providers.docker.constraints=${OF_COPY}`;
const NETWORKS = [{ name: "shop_web", copyName: "copy_web" } as Network];
const app = { image: "traefik/whoami", labels: { ...ROUTE, "traefik.docker.network": "shop_web", team: "a" } };

const inCopy = (services: Model["services"]) => withOwnRoutes({ services }, "copy", NETWORKS).services;

test("without a Traefik in the project, the copy has no routes", () => {
  expect(inCopy({ app, db: {} })).toEqual({
    app: { ...app, labels: { team: "a", "traefik.enable": "false" } },
    db: {},
  });
});

test.each<[object, object]>([
  [{ image: "traefik:v3" }, {}],
  [{ volumes: [{ target: "/etc/traefik/traefik.yml" }] }, {}],
  [
    { command: ["--providers.docker", "--providers.docker.network=shop_web"] },
    { command: [CONFINED, "--providers.docker.network=copy_web", "--providers.docker"] },
  ],
  [
    {
      command: ["traefik", "--providers.docker.network", "shop_web", "-Providers.Docker.Constraints", "Label(`a`,`b`)"],
    },
    { command: ["traefik", `${CONFINED} && (Label(\`a\`,\`b\`))`, "--providers.docker.network=copy_web"] },
  ],
  [
    { command: ["--providers.docker", "--api.insecure", "true"] },
    { command: [CONFINED, "--providers.docker", "--api.insecure", "true"] },
  ],
  [
    {
      environment: { TZ: null, TRAEFIK_providers_docker_constraints: "", TRAEFIK_providers_docker_network: "shop_web" },
    },
    {
      environment: {
        TZ: null,
        TRAEFIK_PROVIDERS_DOCKER_CONSTRAINTS: OF_COPY,
        TRAEFIK_PROVIDERS_DOCKER_NETWORK: "copy_web",
      },
    },
  ],
  [
    { command: ["--providers.docker.constraints=Label(`com.docker.compose.project`, `shop`) || Label(`a`,`b`)"] },
    { command: [`--providers.docker.constraints=${OF_COPY} && (${OF_COPY} || Label(\`a\`,\`b\`))`] },
  ],
  [
    { environment: { TRAEFIK_PROVIDERS_DOCKER: "true" } },
    { environment: { TRAEFIK_PROVIDERS_DOCKER: "true", TRAEFIK_PROVIDERS_DOCKER_CONSTRAINTS: OF_COPY } },
  ],
])("the project's Traefik %j keeps the routes, and gets %j", (proxy, changes) => {
  expect(inCopy({ app, proxy })).toEqual({
    app: { ...app, labels: { ...app.labels, "traefik.docker.network": "copy_web" } },
    proxy: { ...proxy, ...changes, labels: {} },
  });
});
