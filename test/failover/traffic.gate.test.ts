// Lookups and templates follow a service's passing instances from region to region.
import { mkdtempDisposableSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { startSteppe } from "../support/steppe.ts";

const REGIONS = ["us", "eu", "ap"];

/** A service that fails its check while `folder` contains a file named after its region. */
function shop(folder: string): object {
  const server = `const { NOMAD_REGION, NOMAD_IP_http, NOMAD_PORT_http } = process.env;
    const status = () => (require("node:fs").existsSync(process.argv[1] + "/" + NOMAD_REGION) ? 503 : 200);
    require("node:http").createServer((_, reply) => reply.writeHead(status()).end()).listen(NOMAD_PORT_http, NOMAD_IP_http);`;
  const Checks = [{ Type: "http", Path: "/", Interval: 1e9, Timeout: 20e9 }];
  return mockTaskJob("shop", {
    driver: "raw_exec",
    config: { command: process.execPath, args: ["-e", server, folder] },
    group: {
      Networks: [{ DynamicPorts: [{ Label: "http" }] }],
      // biome-ignore lint/suspicious/noTemplateCurlyInString: how the API writes a reference
      Services: [{ Name: "shop", Provider: "nomad", PortLabel: "http", Tags: ["${NOMAD_REGION}"], Checks }],
      Update: { MinHealthyTime: 1e8 },
    },
    job: { Multiregion: { Regions: REGIONS.map((Name) => ({ Name })) } },
  });
}

function reader(): object {
  const job: Json = mockTaskJob("reader", { driver: "raw_exec", config: { command: "/bin/sleep", args: ["3600"] } });
  const lookups = ["shop", "shop|passing", "shop|nearest", "ap.shop|nearest"];
  const EmbeddedTmpl = lookups.map((it) => `{{ range nomadService "${it}" }}{{ index .Tags 0 }}{{ end }}`).join(",");
  const Templates = [{ EmbeddedTmpl, DestPath: "local/out", ChangeMode: "noop", Wait: { Min: 1e7, Max: 1e8 } }];
  Object.assign(job.TaskGroups[0].Tasks[0], { Templates });
  return job;
}

test("lookups and templates follow checks to the nearest region and back (3 regions, access control)", async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "steppe-traffic-"));
  await using cluster = await Cluster.start({ regions: REGIONS, servers: 1, natsNodes: 0, acl: true });
  const { http } = cluster.region("us");
  const ask = (method: string, path: string, body?: object, token = cluster.token ?? "") =>
    call(method, `${http}/v1/${path}`, body, { headers: { "X-Nomad-Token": token } });
  const nearest = async (token?: string) => (await ask("GET", "service/shop?nearest", undefined, token)).body;
  // By its name alone, ap would come before eu.
  await cluster.apply("slow ap us -latency 100ms");
  for (const Job of [shop(folder.path), reader()]) expect((await ask("PUT", "jobs", { Job })).status).toBe(200);
  const rendered = async () => {
    const [allocation] = (await ask("GET", "job/reader/allocations")).body;
    return (await ask("GET", `client/fs/cat/${allocation?.ID}?path=task/local/out`)).text;
  };
  await eventually(async () => expect(await rendered()).toBe("us,us,us,ap"));

  writeFileSync(join(folder.path, "us"), "");
  await eventually(async () => expect(await rendered()).toBe("us,,eu,ap"));
  expect(await nearest()).toMatchObject([{ Region: "eu" }]);
  const command = await startSteppe(["service", "info", "-nearest", "shop"], {
    NOMAD_ADDR: http,
    NOMAD_TOKEN: cluster.token,
  });
  await command.ended;
  expect(command.lines.map(({ msg }) => msg).join("\n")).toMatch(/^Region +Job ID.*\neu +shop /);
  expect((await ask("GET", "job/shop/regions")).body).toMatchObject({ Status: "degraded" });

  // A local token sees no instances of other regions.
  const local = (await ask("PUT", "acl/token", { Type: "management" })).body.SecretID;
  expect(await nearest(local)).toEqual([]);
  expect((await ask("GET", "service/shop?nearest", undefined, "")).status).toBe(403);

  await cluster.crash("eu");
  await eventually(async () => expect(await rendered()).toBe("us,,ap,ap"));

  rmSync(join(folder.path, "us"));
  await eventually(async () => expect(await rendered()).toBe("us,us,us,ap"));
});
