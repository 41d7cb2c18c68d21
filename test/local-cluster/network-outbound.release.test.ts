import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";

test.each(["127.0.0.53", "192.0.2.53"])(
  "with `network`, a node downloads an artifact using the name server %s",
  async (nameServer) => {
    const script = [process.execPath, join(import.meta.dirname, "network-outbound.ts"), nameServer];
    const { stdout } = await promisify(execFile)(join(import.meta.dirname, "../../scripts/isolated.sh"), script);

    expect(stdout).toBe("downloaded\nlookup exits with 2\n");
  },
);
