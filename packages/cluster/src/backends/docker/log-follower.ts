import { appendFileSync, closeSync, openSync } from "node:fs";
import { createInterface } from "node:readline";
import { streamDocker } from "../../host/docker.ts";

const LAST_LINES = 10;
const DRAIN_MS = 3_000;

/** Appends a container's output to a file, until the container exits. */
export class LogFollower {
  readonly ended: Promise<void>;
  readonly lastLines: string[] = [];
  isOver = false;
  /** Whether the log has the ready message of a NATS node or worker. Neither has an API to poll. */
  sawReady = false;
  sawFullDisk = false;
  readonly #stopping = new AbortController();

  /** Appends the output after the Docker timestamp `since`. Without `since`, overwrites the file with the whole log. */
  constructor(container: string, logFile: string, since: string | undefined) {
    const file = openSync(logFile, since === undefined ? "w" : "a", 0o600);
    const onLine = (line: string): void => {
      if (this.isOver) return;
      appendFileSync(file, `${line}\n`);
      this.sawReady ||= /Server is ready|worker started/.test(line);
      this.sawFullDisk ||= /no space left|out of .*resources|disk is full/i.test(line);
      if (this.lastLines.push(line) > LAST_LINES) this.lastLines.shift();
    };
    // No timeout, because the stream lasts as long as the container. `drain` limits the wait after the exit.
    const options = { timeoutMs: 0, signal: this.#stopping.signal };
    // Pipe the output through this process, so that `docker logs` cannot keep writing to the file if this process dies.
    this.ended = streamDocker(
      options,
      ["logs", "--follow", `--since=${since ?? 0}`, container],
      ({ stdout, stderr }) => {
        for (const input of [stdout, stderr]) createInterface({ input }).on("line", onLine);
      },
    )
      .catch(({ message }: Error) => this.#stopping.signal.aborted || this.lastLines.push(message))
      .then(() => {
        closeSync(file);
        this.isOver = true;
      });
  }

  stop(): Promise<void> {
    this.#stopping.abort();
    return this.ended;
  }

  /** Waits for the last lines of a container that has exited. The engine does not always end the stream itself. */
  async drain(): Promise<void> {
    const timer = setTimeout(() => this.stop(), DRAIN_MS);
    await this.ended;
    clearTimeout(timer);
  }
}
