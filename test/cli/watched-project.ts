// A directory with a job file and a script, under `steppe job run -watch`. For tests and benchmarks.
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import type { Process } from "../support/process.ts";
import { runSteppe, startSteppe } from "../support/steppe.ts";

interface Spec {
  /** Default: the agent's region alone. */
  readonly regions?: readonly string[];
  readonly maxParallel?: number;
  /** Run the script from this image, instead of from the directory. */
  readonly image?: string;
  /** More lines of the `update` block; a batch job has none. */
  readonly update?: string;
  readonly isBatch?: boolean;
  /** More lines of the task. */
  readonly task?: string;
  readonly variables?: readonly string[];
}

export class WatchedProject implements AsyncDisposable {
  readonly folder = mkdtempSync(join(tmpdir(), "steppe-watch-"));
  readonly #id: string;
  readonly #env: NodeJS.ProcessEnv;
  readonly #spec: Spec;
  #process: Process | undefined;

  constructor(id: string, address: string, spec: Spec = {}) {
    this.#id = id;
    this.#env = { NOMAD_ADDR: address, NO_COLOR: "1" };
    this.#spec = spec;
    this.saveJob();
    this.saveScript("first");
  }

  get process(): Process {
    if (this.#process === undefined) throw new Error("the project is not watched yet");
    return this.#process;
  }

  get output(): string {
    return this.process.lines.map(({ msg }) => msg).join("\n");
  }

  path(name: string): string {
    return join(this.folder, name);
  }

  /** By rename, as many editors save. */
  save(name: string, text: string): void {
    mkdirSync(dirname(this.path(name)), { recursive: true });
    writeFileSync(this.path(".saving"), text);
    renameSync(this.path(".saving"), this.path(name));
  }

  /** A script that prints `text` and its region, and then keeps running. */
  saveScript(text: string, then = this.#spec.isBatch ? "" : "sleep 100000 & wait"): void {
    this.save("src/app.sh", `trap exit TERM\necho "${text} in $NOMAD_REGION"\n${then}\n`);
  }

  saveJob(changes: Spec = {}): void {
    const { regions = [], maxParallel = 0, image, isBatch, task = "", ...spec } = { ...this.#spec, ...changes };
    const { update = 'min_healthy_time = "200ms"' } = spec;
    const blocks = regions.map((name) => `region "${name}" {}`).join("\n");
    this.save(
      "job.hcl",
      `${(spec.variables ?? []).map((name) => `variable "${name}" {}`).join("\n")}
      job "${this.#id}" {
        type = "${isBatch ? "batch" : "service"}"
        ${blocks && `multiregion {\nstrategy { max_parallel = ${maxParallel} }\n${blocks}\n}`}
        group "group" {
          ${isBatch ? "" : `update {\n${update}\n}`}
          task "app" {
            driver = "${image ? "docker" : "raw_exec"}"
            config {
              ${image ? `image = "${image}"` : ""}
              command = "/bin/sh"
              args = ["${image ? "/app.sh" : this.path("src/app.sh")}"]
            }
            resources {
              cpu = 20
              memory = 32
            }
            ${task}
          }
        }
      }`,
    );
  }

  /** The command that builds the job's image from the script and the image `base`. */
  imageBuild(base: string): string {
    this.save("src/Dockerfile", `FROM ${base}\nCOPY app.sh /\n`);
    return `docker build -q -t ${this.#spec.image} ${this.path("src")}`;
  }

  async watch(...flags: readonly string[]): Promise<void> {
    const args = ["job", "run", "-watch", "-watch-path", this.path("src"), ...flags, this.path("job.hcl")];
    this.#process = await startSteppe(args, this.#env);
  }

  /** Waits until `count` lines have matched. */
  async printed(pattern: string, count = 1): Promise<void> {
    const matches = ({ msg }: { readonly msg: string }) => new RegExp(pattern).test(msg);
    await this.process.line((line) => line === this.process.lines.filter(matches)[count - 1]);
  }

  /** Waits for the script's line from each region. */
  async logged(text: string): Promise<void> {
    const { regions = [""] } = this.#spec;
    await Promise.all(regions.map((region) => this.printed(`${region}.*/app \\| ${text} in ${region}`)));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#process?.stop();
    await runSteppe(["job", "stop", "-yes", "-detach", "-purge", "-global", this.#id], this.#env);
    rmSync(this.folder, { recursive: true });
  }
}
