// A user's machine: an empty cache, and nothing of the Node and npm that run these tests. Needs root on Linux.
import { execFile } from "node:child_process";
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { findNatsServer } from "@steppe/runtime/nats-binary";
import { onTestFinished } from "vitest";

export const ROOT = join(import.meta.dirname, "../..");

/** The README's commands that pack and install the package. */
export const README_INSTALL = readFileSync(join(ROOT, "README.md"), "utf8")
  .split("\n")
  .filter((line) => /^npm (pack|install) /.test(line))
  .join("\n")
  .replace("/path/to/checkout", "../checkout");

/** For tests that are not about packing, which costs a minute in a fresh clone: the runner has packed once for all. */
export const GET_TARBALL = process.env.STEPPE_TARBALL ? 'cp "$STEPPE_TARBALL" .' : "npm pack ../checkout";

/** The first call downloads the Node that servers need. */
export const INSTALL_TARBALL = `${GET_TARBALL}\nnpm install ./steppe-*.tgz\nnpx --no steppe version`;

export const DEMO_END = "Allocations failed back: 2 in us, 2 in eu, 2 in ap.";

/** Major or exact versions. */
interface Tools {
  readonly node: number | string;
  readonly npm: number | string;
}

/** The machine is removed when the running test ends. */
export async function machineWith(tools: Tools): Promise<Machine> {
  const machine = new Machine();
  onTestFinished(() => machine.remove());
  await machine.setUp(tools);
  return machine;
}

export class Machine {
  readonly #folder = mkdtempSync(join(tmpdir(), "steppe-install-"));
  /** Empty at first. `../checkout` is a fresh clone of the last commit. */
  readonly project = join(this.#folder, "project");

  async setUp({ node, npm }: Tools): Promise<void> {
    chmodSync(this.#folder, 0o755);
    mkdirSync(this.project);
    writeFileSync(join(this.project, "package.json"), "{}");
    await this.online(`git clone --quiet "$ROOT" ../checkout
      npm install --prefix ../tools node-linux-${process.arch}@${node} npm@${npm}`);
    await this.offline(`node --version | grep ^v${node} && npm --version | grep ^${npm}`);
  }

  /** Installs nats-server, which clusters cannot download because they start offline. */
  async addNatsServer(): Promise<void> {
    await this.online(`cp "${findNatsServer()}" ../tools/node_modules/.bin/nats-server`);
  }

  /** Runs shell commands in the project, under `wrapper` if given. Returns their output, or throws with it. */
  online(script: string, wrapper: readonly string[] = []): Promise<string> {
    const [command = "", ...args] = [...wrapper, "bash", "--norc", "-ec", script];
    return new Promise((resolve, reject) => {
      execFile(command, args, { cwd: this.project, env: this.#env(), maxBuffer: 2 ** 26 }, (error, stdout) =>
        error === null ? resolve(stdout) : reject(new Error(`${error.message}\n${stdout}`)),
      );
    });
  }

  /** Like `online`, without network access. Use it for any script that starts an agent or a cluster. */
  offline(script: string): Promise<string> {
    return this.online(script, [join(ROOT, "scripts/isolated.sh")]);
  }

  remove(): void {
    rmSync(this.#folder, { recursive: true, force: true });
  }

  #env(): NodeJS.ProcessEnv {
    const inherited = Object.entries(process.env).filter(([name]) => !/^(npm_|NODE(?!_EXTRA_CA)|VITEST)/i.test(name));
    const system = (process.env.PATH ?? "").split(delimiter).filter((it) => !it.includes("node_modules"));
    return {
      // Not in the repository, which an ordinary user may be unable to read.
      STEPPE_DOCKER_PROGRAMS: join(this.#folder, "docker"),
      ...Object.fromEntries(inherited),
      ROOT,
      PATH: [join(this.#folder, "tools/node_modules/.bin"), ...system].join(delimiter),
      XDG_CACHE_HOME: join(this.#folder, "cache"),
    };
  }
}
