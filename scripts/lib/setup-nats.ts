// Usage: node scripts/lib/setup-nats.ts TARGET
//
// Puts the tested nats-server at TARGET, for this checkout alone: nothing is installed, and no root is needed. Debian's
// testing suite comes first, since apt may have a mirror where the internet is out of reach. If it has another version,
// that one is kept only while the makers' release cannot be downloaded.
import { execFile, spawnSync } from "node:child_process";
import { copyFile, mkdtemp, rename, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { downloadTestedNats, type FoundNats, inspectNatsServer, isTestedNats } from "@steppe/runtime/nats-binary";

const [target = ""] = process.argv.slice(2);
const folder = await mkdtemp(join(tmpdir(), "steppe-setup-"));
try {
  let found = await inspectNatsServer(target).catch(() => undefined);
  for (const source of [fromDebian, () => downloadTestedNats({ onProgress: say })]) {
    if (found !== undefined && isTestedNats(found)) break;
    found = (await source().catch(({ message }: Error) => say(message.trim()))) ?? found;
  }
  if (found !== undefined && found.path !== target) {
    await copyFile(found.path, `${target}.new`);
    await rename(`${target}.new`, target);
  }
  say(
    found ? `nats-server ${found.version}` : "no nats-server: clusters will use an installed one or download their own",
  );
} finally {
  await rm(folder, { recursive: true, force: true });
}

async function fromDebian(): Promise<FoundNats | undefined> {
  if (spawnSync("apt-get", ["--version"], { cwd: folder }).error !== undefined) return undefined;
  say("downloading nats-server from Debian's testing suite …");
  await promisify(execFile)(join(import.meta.dirname, "unpack-debian.sh"), [folder, "nats-server"]);
  return await inspectNatsServer(join(folder, "usr/sbin/nats-server"));
}

function say(text: string): undefined {
  process.stderr.write(`setup: ${text}\n`);
}
