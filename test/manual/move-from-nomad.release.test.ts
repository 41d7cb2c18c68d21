import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { test } from "vitest";
import { NOMAD, needNomad } from "../nomad-parity/systems.ts";
import { follow, movePorts, readPage } from "./page.ts";
import { ROOT, Terminal } from "./terminal.ts";

test("the commands of docs/start/move-from-nomad.md print what the page shows", async () => {
  needNomad();
  const moved = await movePorts([4646, 4647, 4648, 5646, 5647]);
  const terminal = await Terminal.open();
  // The page's `nomad` is the real one. As an agent it also gets the moved ports, and the settings that keep it offline.
  const program = execFileSync("/bin/sh", ["-c", 'command -v "$0"', NOMAD], { encoding: "utf8" }).trim();
  const offline = join(ROOT, "test/nomad-parity/nomad-offline.hcl");
  const ports = join(terminal.cwd, "node_modules/nomad-ports.hcl");
  terminal.save("node_modules/nomad-ports.hcl", moved("ports {\nhttp = 4646\nrpc = 4647\nserf = 4648\n}\n"));
  const script = `#!/bin/sh
    [ "$1" = agent ] && set -- "$@" -config '${offline}' -config '${ports}'
    exec '${program}' "$@"\n`;
  terminal.save("node_modules/.bin/nomad", script, 0o755);

  await follow(moved(readPage("docs/start/move-from-nomad.md")), terminal);
});
