// A shell that stays in a container and runs one command after another, because a `docker exec` for each would cost more
// than most commands do.
import { randomUUID } from "node:crypto";
import { orAborted } from "@steppe/concurrency";
import { messageOf, shellQuote } from "@steppe/model/text";
import { decode, Excerpt, Output, withOutput } from "./output.ts";
import { ExitError, exitOf, type Program } from "./program.ts";

/** An image needs only `/bin/sh`. */
const CAT = `command -v cat >/dev/null || cat() { while IFS= read -r it; do printf '%s\\n' "$it"; done; printf %s "$it"; }`;
/** Of an exit code, padded with zeros: what a background process prints may follow it. */
const CODE_LENGTH = 3;
const SPACE = Buffer.from(" ");

export class ContainerShell {
  readonly #program: Program;
  readonly #ended: Promise<string>;
  readonly #started: Promise<unknown>;
  #isOpen = true;

  /** `program` is `/bin/sh`, with a process group of its own. */
  constructor(program: Program) {
    this.#program = program;
    this.#ended = exitOf(program, [program.stderr]).then(() => "exit code 0", messageOf);
    program.once("exit", () => this.#close());
    // Killing `docker exec` would leave the command running, but the end of its input reaches the shell.
    program.stdin.write(`trap 'kill -9 0' EXIT; ${CAT}; printf started\n`);
    this.#started = this.#readUntil("started");
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Resolves with the command's standard output, or rejects with an `ExitError`. An abort of the command ends the shell. */
  async run(command: string, env: NodeJS.ProcessEnv, signal: AbortSignal, stderr?: Excerpt): Promise<string> {
    // A shell that is still starting is kept. Otherwise, where `docker exec` takes longer than a command's timeout, each
    // timeout would cause another `docker exec`, and no command would ever run again.
    await orAborted(this.#started, signal);
    signal.throwIfAborted();
    const mark = randomUUID();
    const close = (): void => this.#close();
    signal.addEventListener("abort", close);
    const variables = Object.entries(env).flatMap(([name, value]) =>
      value === undefined ? [] : `${name}=${shellQuote(value)}`,
    );
    // `cat` and `$(…)` wait for all that the command has started, so none of its output can end up in that of the next.
    // Only standard error goes through `$(…)`, which drops NUL. It runs in the background, so that the shell notices the
    // end of its input.
    const run = `${variables.join(" ")} /bin/sh -c ${shellQuote(command)} </dev/null 3>&-; printf '${mark}%03d' $? >&2`;
    this.#program.stdin.write(
      `{ err=$({ { ${run}; } | cat >&3; } 2>&1); printf '${mark}%s${mark}:' "$err"; } 3>&1 &\n`,
    );
    const reply = await this.#readUntil(`${mark}:`).finally(() => signal.removeEventListener("abort", close));
    const stdout = reply.subarray(0, reply.indexOf(mark));
    const [, early = "", late = ""] = reply.toString("latin1", stdout.length).split(mark);
    const errors = Buffer.from(`${early}${late.slice(CODE_LENGTH)}`, "latin1");
    stderr?.add(errors);
    const code = Number.parseInt(late.slice(0, CODE_LENGTH), 10);
    if (code !== 0) throw new ExitError(code, null, new Excerpt().add(stdout).add(SPACE).add(errors).text);
    return decode(stdout);
  }

  #readUntil(end: string): Promise<Buffer> {
    const { stdout } = this.#program;
    const output = new Output();
    let tail = "";
    return new Promise((resolve, reject) => {
      const onClose = (): void =>
        void this.#ended.then((reason) => reject(new Error(withOutput("the container's shell has ended", reason))));
      const onData = (chunk: Buffer): void => {
        try {
          output.add(chunk);
        } catch (error) {
          reject(error);
          stdout.destroy();
          this.#close();
          return;
        }
        tail = `${tail}${chunk.subarray(-end.length).toString("latin1")}`.slice(-end.length);
        if (tail !== end) return;
        stdout.off("data", onData).off("close", onClose);
        resolve(output.take());
      };
      stdout.on("data", onData).once("close", onClose);
    });
  }

  #close(): void {
    this.#isOpen = false;
    this.#program.kill("SIGKILL");
  }
}
