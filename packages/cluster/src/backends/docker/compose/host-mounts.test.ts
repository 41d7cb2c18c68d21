import { createHash } from "node:crypto";
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { findTrees, hostMounts } from "./host-mounts.ts";
import type { Model } from "./model.ts";
import { describeTrees, liveCopiesOf } from "./mount-warnings.ts";

const shop = realpathSync(mkdtempSync(join(tmpdir(), "steppe-mounts-")));
for (const name of ["data", "data/wal", "data2", "api"]) mkdirSync(join(shop, name));
symlinkSync("data", join(shop, "link"));
writeFileSync(join(shop, "app.db"), "");
afterAll(() => rmSync(shop, { recursive: true }));

const inWsl = (path: string): string =>
  `/run/desktop/mnt/host/wsl/docker-desktop-bind-mounts/Ubuntu/${createHash("sha256").update(path).digest("hex")}`;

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
    return [`s${n}`, { volumes: [mount], build: { context: join(shop, "api") } }];
  });
  return { services: Object.fromEntries(services), volumes: VOLUMES };
}

function settle(mounts: string[], { choices = {}, inUse = "", regions = "" } = {}) {
  const model = projectOf(...mounts);
  const others = (inUse ? inUse.split(" ") : []).map((source, n) => ({
    name: `other${n || ""}`,
    sources: [source.startsWith(".") ? join(shop, source) : source],
  }));
  const services = regions.split(",").map((region, n) => ({ name: `s${n}`, region: region || undefined }));
  const trees = findTrees(model, shop, choices, services);
  return {
    trees: trees.map((it) => `${it.name.replace(shop, ".")} ${it.mode} for ${it.mounts.map(({ service }) => service)}`),
    liveCopies: mounts.map((_, n) => liveCopiesOf(`s${n}`, trees, others).join().replaceAll(shop, ".")),
    warnings: describeTrees(trees, hostMounts(model), others).join("\n").replaceAll(shop, "."),
  };
}

test.each<[string, string[], Parameters<typeof settle>[1], string[]]>([
  ["it is a directory", ["./data"], {}, ["./data copy for s0"]],
  ["it is named through a link", ["./link"], {}, ["./data copy for s0"]],
  ["it is a single file", ["./app.db"], {}, ["./app.db copy for s0"]],
  ["it is a volume backed by a bind", ["disguised", "./data:ro"], {}, ["./data copy for s0,s1"]],
  ["it is a network share", ["nfs"], {}, ["nfs copy for s0"]],
  [
    "Docker would create it",
    ["./var/pg", "./conf:ro", "/vm/data"],
    {},
    ["./var/pg copy for s0", "./conf copy for s1", "/vm/data copy for s2"],
  ],
  ["it has no writable user data", ["plain", "memory", "./data:ro", "nfs:ro", "/dev", "/x/docker.sock"], {}, []],
  ["mounts are nested", ["./data/wal", ".", "./app.db:ro"], {}, [". copy for s0,s1,s2"]],
  ["a service reads the directory above", ["./data/wal", "./data:ro", "/:ro"], {}, ["./data copy for s0,s1"]],
  [
    "a service reads the directory above an empty one",
    ["./data/wal", "./data:ro"],
    { choices: { "*": "empty" } },
    ["./data/wal empty for s0"],
  ],
  [
    "the user chooses a mode for a subdirectory",
    [".", "./data", "./data/wal"],
    { choices: { data: "shared", "docker.sock": "shared" } },
    [". copy for s0", "./data shared for s1,s2"],
  ],
  [
    "the user chooses a default mode",
    ["disguised", "./app.db"],
    { choices: { "*": "empty", disguised: "shared" } },
    ["./data shared for s0", "./app.db empty for s1"],
  ],
  ["two regions mount it", [".", ".", ".:ro", "."], { regions: "us,us,eu," }, [". copy for s0,s1,s3", ". copy for s2"]],
  [
    "another region mounts parts of it",
    [".", "./data", "./data/wal", "./api:ro"],
    { regions: "us,eu,eu,eu", choices: { "*": "copy" } },
    [". copy for s0", "./data copy for s1,s2", "./api copy for s3"],
  ],
  ["another region reads a parent directory", ["./data", ".:ro"], { regions: "us,eu" }, ["./data copy for s0"]],
  [
    "two regions mount it, one through a volume",
    ["disguised", "./data"],
    { regions: "us,eu", choices: { disguised: "empty" } },
    ["./data empty for s0", "./data empty for s1"],
  ],
  [
    "two regions share it by choice",
    [".", "."],
    { regions: "us,eu", choices: { ".": "shared" } },
    [". shared for s0,s1"],
  ],
  [
    "the user takes another region's directory out of it",
    [".", "./data"],
    { regions: "us,eu", choices: { "./data": "copy" } },
    [". copy for s0", "./data copy for s1"],
  ],
  [
    "two regions mount a single file",
    ["./app.db", "./app.db"],
    { regions: "us,eu" },
    ["./app.db copy for s0", "./app.db copy for s1"],
  ],
  [
    "two regions' directories share a prefix",
    ["./data", "./data2"],
    { regions: "us,eu" },
    ["./data copy for s0", "./data2 copy for s1"],
  ],
])("a mount gets the right mode when %s", (_, mounts, situation, trees) =>
  expect(settle(mounts, situation).trees).toEqual(trees),
);

test.each<[RegExp, string[], Parameters<typeof settle>[1]]>([
  [/^$/, ["./data", "./missing", "./conf:ro"], { inUse: "./data" }],
  [/^$/, [".:ro", "./conf:ro"], {}],
  [
    /^You chose to share \.\/data, which the container other has.*$/,
    ["./data"],
    { inUse: "./data", choices: { "*": "shared" } },
  ],
  [/^.* s1 mounts \., but does not see there .* \.\/data\.$/, ["./data", ".:ro"], { choices: { "*": "copy" } }],
  [/^$/, ["./data", ".:ro"], { choices: { "./data": "shared" } }],
  [
    /^You chose .* other1 has .*$/,
    ["./data"],
    { inUse: `./data2 ${inWsl(`${shop}/data`)}`, choices: { data: "shared" } },
  ],
  [/^.* empty directory in place of \/vm\/data, .*=shared\.$/, ["/vm/data"], {}],
  [
    /^.* s0 in us and s1 in eu mount the same files in \.\. .* each region gets .* \.=shared\.$/,
    [".", "."],
    { regions: "us,eu" },
  ],
  [
    /^\. is shared as you chose, although s0 in us and s1 in eu .* round a partition\.$/,
    [".", "./data"],
    { regions: "us,eu", choices: { "*": "shared" } },
  ],
])("the warning matches %s", (pattern, mounts, situation) =>
  expect(settle(mounts, situation).warnings).toMatch(pattern),
);

test("a failed start suggests an empty mount for data, but not for code", () => {
  expect(settle([".", "./data", "./api"], { inUse: "." }).liveCopies).toEqual(["", "./data", ""]);
});

test.each([
  [{ "./dat": "copy" }, /unknown mount \.\/dat: expected one of .*\/data$/],
  [{ "./data": "private" }, /the mount \.\/data must be one of shared, copy, empty, got "private"/],
])("the choice %j is rejected", (choices, message) => expect(() => settle(["./data"], { choices })).toThrow(message));
