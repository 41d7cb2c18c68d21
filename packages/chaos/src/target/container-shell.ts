// A shell that stays in a container and runs one command after another, because a `docker exec` for each would cost more
// than most commands do.
import { randomUUID } from "node:crypto";
import { messageOf } from "../errors.ts";
import { shellQuote } from "../shell-quote.ts";
import { ExitError, exitOf, OUTPUT_MAX, type Program, TOO_MUCH_OUTPUT } from "./program.ts";

export class ContainerShell {
  readonly #program: Program;
  readonly #ended: Promise<string>;
  #isOpen = true;

  /** `program` is `/bin/sh`, with a process group of its own. */
  constructor(program: Program) {
    this.#program = program;
    this.#ended = exitOf(program, [program.stderr]).then(() => "exit code 0", messageOf);
    program.once("exit", () => this.#close()).stdout.setEncoding("utf8");
    // Killing `docker exec` would leave the command running, but the end of its input reaches the shell.
    program.stdin.write("trap 'kill -9 0' EXIT\n");
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Resolves with the command's standard output, or rejects with an `ExitError`. An abort ends the shell. */
  async run(command: string, env: NodeJS.ProcessEnv, signal: AbortSignal): Promise<string> {
    signal.throwIfAborted();
    const mark = randomUUID();
    const close = (): void => this.#close();
    signal.addEventListener("abort", close);
    const variables = Object.entries(env).flatMap(([name, value]) =>
      value === undefined ? [] : `${name}=${shellQuote(value)}`,
    );
    // `$(…)` waits for all that the command has started, so none of its output can end up in that of the next. It runs in
    // the background, so that the shell notices the end of its input.
    const output = `out=$(${variables.join(" ")} /bin/sh -c ${shellQuote(command)} </dev/null 3>&-); printf '%s${mark}%s' "$out" $? >&3`;
    this.#program.stdin.write(`{ err=$({ ${output}; } 2>&1); printf '${mark}%s${mark}.' "$err"; } 3>&1 &\n`);
    const reply = await this.#readUntil(`${mark}.`).finally(() => signal.removeEventListener("abort", close));
    const [stdout = "", code, stderr] = reply.split(mark);
    if (code !== "0") throw new ExitError(Number(code), null, `${stdout} ${stderr}`);
    return stdout;
  }

  #readUntil(end: string): Promise<string> {
    const { stdout } = this.#program;
    let [text, tail] = ["", ""];
    return new Promise((resolve, reject) => {
      const fail = (reason: string): void => reject(new Error(reason));
      const onClose = (): void => void this.#ended.then((reason) => fail(`the container's shell has ended: ${reason}`));
      const onData = (piece: string): void => {
        text += piece;
        tail = `${tail}${piece}`.slice(-end.length);
        if (text.length > OUTPUT_MAX) {
          fail(TOO_MUCH_OUTPUT);
          this.#close();
        } else if (tail === end) {
          stdout.off("data", onData).off("close", onClose);
          resolve(text);
        }
      };
      stdout.on("data", onData).once("close", onClose);
    });
  }

  #close(): void {
    this.#isOpen = false;
    this.#program.kill("SIGKILL");
  }
}
