// `node test/upgrade/record-served.ts COMMIT…` records what each release serves from its own recorded data, by form and API path.
import { writeFileSync } from "node:fs";
import { gzipSync } from "node:zlib";
import { eventually } from "@steppe/runtime/internal";
import { call, type Json } from "../support/api.ts";
import { type Release, releaseCommand } from "./releases.ts";
import { fixture, formsOf, launchStored, restoreSnapshot, untilStarted } from "./stored-region.ts";
import { AS_MANAGEMENT, api } from "./written.ts";

const JOB_PARTS = ["", "/versions", "/summary"];

/** Each list, with the paths of one of its items. */
const LISTS: Record<string, (item: Json) => string[]> = {
  "jobs?namespace=*": ({ ID, Namespace }) =>
    JOB_PARTS.map((part) => `job/${encodeURIComponent(ID)}${part}?namespace=${Namespace}`),
  "evaluations?namespace=*": ({ ID, Namespace }) => [`evaluation/${ID}?namespace=${Namespace}`],
  "allocations?namespace=*": ({ ID, Namespace }) => [`allocation/${ID}?namespace=${Namespace}`],
  "deployments?namespace=*": () => [],
  "vars?namespace=*": ({ Path, Namespace }) => [`var/${Path}?namespace=${Namespace}`],
  nodes: ({ ID }) => [`node/${ID}`],
  "node/pools": () => [],
  namespaces: () => [],
  "volumes?type=host": ({ ID }) => [`volume/host/${ID}`],
  "acl/policies": ({ Name }) => [`acl/policy/${Name}`],
  "acl/tokens": ({ AccessorID }) => [`acl/token/${AccessorID}`],
  "operator/keyring/keys": () => [],
};

/** Leaves out the paths that the release does not have. */
async function served(http: string): Promise<Record<string, Json>> {
  await eventually("it serves", () => api(http, "jobs?consistent"));
  const bodies: Record<string, Json> = {};
  async function read(path: string): Promise<Json> {
    const { status, body, text } = await call("GET", `${http}/v1/${path}`, undefined, { headers: AS_MANAGEMENT });
    if (status !== 200) console.error(`${path}: ${status} ${text}`);
    // The other fields beside `Versions` describe the read.
    else bodies[path] = path.includes("/versions?") ? { Versions: body.Versions } : body;
    return bodies[path];
  }
  for (const [list, pathsOf] of Object.entries(LISTS)) {
    for (const path of ((await read(list)) ?? []).flatMap(pathsOf)) await read(path);
  }
  return bodies;
}

for (const release of process.argv.slice(2) as Release[]) {
  const forms: Record<string, unknown> = {};
  // A lost log must make no difference.
  for (const form of formsOf(release).filter((it) => it !== "journal without its log")) {
    await using region = await launchStored(release, form, releaseCommand(release));
    const [server] = region.servers;
    await untilStarted(region);
    forms[form] = await served(server.http);
    if (form !== "embedded") continue;
    await restoreSnapshot(release, server);
    forms.snapshot = await served(server.http);
  }
  writeFileSync(fixture(release, "served.json.gz"), gzipSync(JSON.stringify(forms)));
}
