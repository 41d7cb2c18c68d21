import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { describeTrees, findTrees, hostMounts, settleTrees } from "./host-mounts.ts";
import type { Model } from "./model.ts";

const shop = realpathSync(mkdtempSync(join(tmpdir(), "steppe-mounts-")));
mkdirSync(join(shop, "data"));
symlinkSync("data", join(shop, "link"));
writeFileSync(join(shop, "app.db"), "");
afterAll(() => rmSync(shop, { recursive: true }));

const VOLUMES = {
  plain: {},
  memory: { driver_opts: { type: "tmpfs", device: "tmpfs" } },
  disguised: { driver_opts: { type: "none", o: "rw,bind", device: join(shop, "data") } },
  nfs: { driver_opts: { type: "nfs", o: "addr=nas,rw", device: ":/export" } },
};

/** A mount is `./path`, `/path` or the name of a volume, with `:ro` if it is read-only. */
function projectOf(...mounts: string[]): Model {
  const services = mounts.map((text, n) => {
    const [name = "", mode] = text.split(":");
    const source = name.startsWith(".") ? join(shop, name) : name;
    const mount = {
      type: source.startsWith("/") ? "bind" : "volume",
      source,
      target: "/mnt",
      read_only: mode === "ro",
    };
    return [`s${n}`, { volumes: [mount] }];
  });
  return { services: Object.fromEntries(services), volumes: VOLUMES };
}

function settle(mounts: string[], { choices = {}, inUse = "", lossyDisks = false } = {}) {
  const model = projectOf(...mounts);
  const others = inUse ? [{ name: "other", sources: [inUse.startsWith(".") ? join(shop, inUse) : inUse] }] : [];
  const trees = settleTrees(findTrees(model, shop, choices), others, lossyDisks);
  return {
    trees: trees.map((it) => `${it.name.replace(shop, ".")} ${it.mode} for ${it.mounts.map(({ service }) => service)}`),
    warnings: describeTrees(trees, hostMounts(model)).join("\n").replaceAll(shop, "."),
  };
}

test.each<[string, string[], Parameters<typeof settle>[1], string[]]>([
  ["nothing else uses it", ["./data"], { inUse: "./data2" }, ["./data shared for s0"]],
  ["another container mounts it", ["./data"], { inUse: "./data" }, ["./data copy for s0"]],
  ["another container mounts a parent directory", ["./data"], { inUse: "/" }, ["./data copy for s0"]],
  ["another container mounts a subdirectory", ["./data"], { inUse: "./data/wal" }, ["./data copy for s0"]],
  ["it is named through a link", ["./link"], { inUse: "./data" }, ["./data copy for s0"]],
  ["it is a single file", ["./app.db"], { inUse: "./app.db" }, ["./app.db copy for s0"]],
  ["it is a volume backed by a bind", ["disguised", "./data:ro"], { inUse: "./data" }, ["./data copy for s0,s1"]],
  ["it is a network share", ["nfs"], { inUse: "device:nas:/export" }, ["nfs copy for s0"]],
  [
    "the run can lose power",
    ["./data", "./missing"],
    { lossyDisks: true },
    ["./data copy for s0", "./missing copy for s1"],
  ],
  [
    "it has no writable user data",
    ["plain", "memory", "./data:ro", "/dev", "/x/docker.sock"],
    { lossyDisks: true },
    [],
  ],
  ["mounts are nested", ["./data/wal", ".", "./app.db:ro"], { lossyDisks: true }, [". copy for s0,s1,s2"]],
  [
    "the user chooses a mode for a subdirectory",
    [".", "./data", "./data/wal"],
    { choices: { data: "empty" } },
    [". shared for s0", "./data empty for s1,s2"],
  ],
  [
    "the user chooses a default mode",
    ["disguised", "./app.db"],
    { choices: { "*": "empty", disguised: "shared" }, inUse: "." },
    ["./data shared for s0", "./app.db empty for s1"],
  ],
])("a mount gets the right mode when %s", (_, mounts, situation, trees) =>
  expect(settle(mounts, situation).trees).toEqual(trees),
);

test.each<[RegExp, string[], Parameters<typeof settle>[1]]>([
  [/^.* write to your own \.\/data\..*a crash can damage it.*-compose-mounts PATH=copy.*$/, ["./data"], {}],
  [/^.* copy of \.\/data, which the container other has mounted.*\.\/data=empty\.$/, ["./data"], { inUse: "./data" }],
  [/^\.\/data is shared as you chose, although.*$/, ["./data"], { inUse: "./data", choices: { "*": "shared" } }],
  [/^.* s1 mounts \., but does not see there .* \.\/data\.$/, ["./data", ".:ro"], { choices: { "*": "copy" } }],
  [/^$/, ["./data", ".:ro"], { choices: { "./data": "shared" } }],
])("the warning matches %s", (pattern, mounts, situation) =>
  expect(settle(mounts, situation).warnings).toMatch(pattern),
);

test.each([
  [{ "./dat": "copy" }, /unknown mount \.\/dat: expected one of .*\/data$/],
  [{ "./data": "private" }, /the mount \.\/data must be one of shared, copy, empty, got "private"/],
])("the choice %j is rejected", (choices, message) => expect(() => settle(["./data"], { choices })).toThrow(message));
