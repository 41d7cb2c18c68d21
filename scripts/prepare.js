// npm runs this after `npm install` in a checkout, which needs only its Node and native packages, and before it packs
// one, as `npm pack` and an install from a git address do: then it makes what is packed, dist/.
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { addNativePackages, linkPinnedNode, NODE } from "./lib/pinned-node.js";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
const installed = linkPinnedNode() && addNativePackages().length === 0;
// npm sets this only while it packs.
const { npm_package_resolved: packing, ...env } = process.env;
if (packing) {
  const run = (command, ...args) =>
    execFileSync(command, args, { cwd: root, env, stdio: ["ignore", "inherit", "inherit"] });
  // The clone of a git address has its dependencies from npm itself, a moment ago.
  const cloned = installed && !existsSync(join(root, "node_modules/.steppe"));
  if (cloned) run(NODE, "scripts/generate.js");
  else run(process.execPath, "scripts/setup.js", "--without-nats");
  run(NODE, "scripts/build.js");
}
