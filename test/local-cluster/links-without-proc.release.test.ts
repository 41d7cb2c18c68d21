// macOS has no /proc. Hiding it here takes a mount namespace.
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";

test("links are cut and slowed without /proc, under mutual TLS (2 regions, 3 NATS nodes)", async ({ signal }) => {
  const hidingProc = ["--mount", "sh", "-c", 'mount -t tmpfs none /proc && exec "$@"', "sh"];
  const scenario = [process.execPath, join(import.meta.dirname, "links-without-proc.ts")];
  const { stdout } = await promisify(execFile)("unshare", [...hidingProc, ...scenario], { signal });
  expect(stdout.trim().split("\n")).toEqual(["slow", "cut", "one-way cut", "cut of a NATS node"]);
});
