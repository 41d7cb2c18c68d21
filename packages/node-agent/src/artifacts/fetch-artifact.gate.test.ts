// biome-ignore-all lint/suspicious/noTemplateCurlyInString: shell expansions, not JavaScript's
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { type ArtifactServer, serveArtifacts } from "../testing/artifact-server.ts";
import { type ArtifactRequest, fetchArtifact } from "./fetch-artifact.ts";
import { LIMITS } from "./limits.ts";

let dir: string;
let server: ArtifactServer;
let task: string;
let n = 0;

/** A path in the directory that the test server serves. */
const served = (...path: string[]) => join(dir, "served", ...path);
const sh = (script: string) => execFileSync("sh", ["-ec", script], { cwd: served(), encoding: "utf8" }).trim();

beforeAll(async () => {
  dir = mkdtempSync(join(tmpdir(), "steppe-artifact-"));
  mkdirSync(served("tree/sub"), { recursive: true });
  writeFileSync(served("tree/run.sh"), "#!/bin/sh\n", { mode: 0o755 });
  writeFileSync(served("tree/sub/data"), "data");
  symlinkSync("sub/data", served("tree/link"));
  sh(`
    for way in gz:gzip bz2:bzip2 xz:xz zst:zstd; do tar -C tree -cf - . | \${way#*:} > a.tar.\${way%:*}; done
    for way in gz:gzip bz2:bzip2 xz:xz zst:zstd; do \${way#*:} -c tree/sub/data > data.\${way%:*}; done
    tar -C tree -cf a.tar run.sh sub
    mkdir bad && ln -s /etc bad/out && tar -C bad -cf bad.tar .
    mkdir worse && ln -s ../../../etc worse/out && tar -C worse -cf worse.tar .
    tar -C tree -Pcf up.tar --transform 's,^,../,' run.sh
    git init -q -b main work && cd work && git config user.email t@example.com && git config user.name t
    echo one > file && mkdir sub && echo sub > sub/x && git add . && git commit -qm one && git tag v1
    git checkout -qb chain && mkdir -p a/b/c/d && ln -s ../../../.. a/b/c/d/top && ln -s a/b/c/d/top/../../local out
    git add . && git commit -qm chain && git checkout -q main
    echo two > file && git commit -qam two && cd .. && git clone -q --bare work repo.git
  `);
  // The archive is built in code, because the machine may have no zip tool.
  writeFileSync(served("a.zip"), zipOf({ "run.sh": "#!/bin/sh\n", "sub/data": "data" }));
  server = await serveArtifacts(served());
});
afterAll(async () => {
  await server.close();
  rmSync(dir, { recursive: true });
});
beforeEach(() => {
  task = join(dir, `task-${n++}`);
  for (const folder of ["local", "scratch"]) mkdirSync(join(task, folder), { recursive: true });
});

function zipOf(files: Readonly<Record<string, string>>): Buffer {
  const python = `import sys,zipfile,json
z=zipfile.ZipFile(sys.argv[1],"w")
for k,v in json.loads(sys.argv[2]).items():
  i=zipfile.ZipInfo(k); i.external_attr=0o100755<<16; z.writestr(i,v)
z.close()`;
  execFileSync("python3", ["-c", python, served("made.zip"), JSON.stringify(files)]);
  return readFileSync(served("made.zip"));
}

function get(path: string, fields: Partial<ArtifactRequest> = {}, to = "local"): Promise<void> {
  return fetchArtifact({
    source: `${path.startsWith("/git") ? "git::" : ""}${server.url}${path}`,
    options: {},
    headers: {},
    mode: "any",
    destination: { root: task, path: join(task, to) },
    scratch: join(task, "scratch"),
    limits: LIMITS,
    ...fields,
  });
}
const read = (path: string) => readFileSync(join(task, path), "utf8");

test("a file is downloaded into its directory, with its headers kept across a redirect", async () => {
  await get("/moved/tree/sub/data", { headers: { "X-Token": "t" } });
  expect(read("local/data")).toBe("data");
  expect(server.requests.at(-1)).toMatchObject({ path: "/tree/sub/data", headers: { "x-token": "t" } });
});

test("with mode file, the destination is the file's path", async () => {
  await get("/tree/sub/data", { mode: "file" }, "local/deep/name");
  expect(read("local/deep/name")).toBe("data");
});

test.each(["a.tar", "a.tar.gz", "a.tar.bz2", "a.tar.xz", "a.tar.zst", "a.zip"])(
  "%s is unpacked with its file modes",
  async (name) => {
    writeFileSync(join(task, "local/mine"), "stays");
    await get(`/${name}`);
    expect([read("local/sub/data"), read("local/mine")]).toEqual(["data", "stays"]);
    expect(statSync(join(task, "local/run.sh")).mode & 0o777).toBe(0o755);
  },
);

test.each(["data.gz", "data.bz2", "data.xz", "data.zst"])("%s is decompressed to a single file", async (name) => {
  await get(`/${name}`);
  expect(read("local/data")).toBe("data");
});

test.each(["data.gz", "data.bz2", "data.xz", "data.zst", "a.zip"])("%s is rejected when truncated", async (name) => {
  writeFileSync(served(`cut-${name}`), readFileSync(served(name)).subarray(0, -6));
  await expect(get(`/cut-${name}`)).rejects.toThrow();
});

test("archive=false keeps an archive packed, and //sub unpacks only that directory", async () => {
  await get("/a.tar", { options: { archive: "false" } });
  expect(readFileSync(join(task, "local/a.tar"))).toEqual(readFileSync(served("a.tar")));
  rmSync(join(task, "scratch"), { recursive: true });
  mkdirSync(join(task, "scratch"));
  await get("/a.tar.gz//sub", {}, "local/only");
  expect(read("local/only/data")).toBe("data");
});

test("a checksum applies to the downloaded file, before unpacking", async () => {
  const sum = createHash("sha256")
    .update(readFileSync(served("a.tar")))
    .digest("hex");
  await get("/a.tar", { options: { checksum: `sha256:${sum}` } });
  expect(read("local/sub/data")).toBe("data");
});

test.each<[string, string, Partial<ArtifactRequest>, string]>([
  ["that does not exist", "/none", {}, "bad response code: 404"],
  ["with a wrong checksum", "/a.tar", { options: { checksum: `md5:${"0".repeat(32)}` } }, "checksums did not match"],
  ["with an absolute link that escapes", "/bad.tar", {}, "a link to a path outside it: ./out"],
  ["with a relative link that escapes", "/worse.tar", {}, "escapes"],
  ["with a path that escapes", "/up.tar", {}, ".."],
  ["that is too large", "/a.tar", { limits: { ...LIMITS, downloadBytesMax: 1000 } }, "larger than 1000 bytes"],
  [
    "that is too large when unpacked",
    "/a.tar.gz",
    { limits: { ...LIMITS, unpackedBytesMax: 1000 } },
    "unpacks to more than 1000 bytes",
  ],
  ["with too many files in a tar", "/a.tar.gz", { limits: { ...LIMITS, filesMax: 2 } }, "contains more than 2 files"],
  ["with too many files in a zip", "/a.zip", { limits: { ...LIMITS, filesMax: 1 } }, "contains more than 1 files"],
  [
    "that is not the declared archive type",
    "/tree/sub/data",
    { options: { archive: "tar.gz" } },
    "incorrect header check",
  ],
  ["with a chain of links that escapes", "/git/repo.git", { options: { ref: "chain" } }, "a path outside it: out"],
  ["with an unknown git ref", "/git/repo.git", { options: { ref: "none" } }, 'has no ref "none"'],
])("an artifact %s is rejected, and leaves no files", async (_, path, fields, expected) => {
  await expect(get(path, fields)).rejects.toThrow(expected);
  expect(existsSync(join(task, "local/run.sh")) || existsSync(join(task, "local/out"))).toBe(false);
});

test.each([
  ["its newest commit", {}, "two\n"],
  ["a tag", { ref: "v1" }, "one\n"],
  ["a branch, with depth 1", { ref: "main", depth: "1" }, "two\n"],
])("a git repository is checked out at %s", async (_, options, expected) => {
  await get("/git/repo.git", { options });
  expect(read("local/file")).toBe(expected);
});

test("one directory of a git repository is fetched at a given commit", async () => {
  await get("/git/repo.git//sub", { options: { ref: sh("git -C work rev-parse v1") } });
  expect(read("local/x")).toBe("sub\n");
  expect(existsSync(join(task, "local/file"))).toBe(false);
});
