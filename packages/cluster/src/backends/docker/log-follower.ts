import { spawn } from "node:child_process";
import { appendFileSync, closeSync, openSync } from "node:fs";
import { createInterface } from "node:readline";

const LAST_LINES = 10;
const DRAIN_MS = 3_000;

/** Appends a container's output to a file, until the container ends. */
export class LogFollower {
  readonly ended: Promise<void>;
  readonly stop: () => void;
  readonly lastLines: string[] = [];
  isOver = false;
  /** Whether a NATS node or a worker, which have no API to ask, said that it has started. */
  sawReady = false;
  sawFullDisk = false;

  /** `since`: a time of the engine. Without it, the file is replaced by all that the engine has. */
  constructor(container: string, logFile: string, since: string | undefined) {
    const file = openSync(logFile, since === undefined ? "w" : "a", 0o600);
    // Through pipes, so that the follower of a holder that died does not write beside the next holder's.
    const child = spawn("docker", ["logs", "--follow", `--since=${since ?? 0}`, container], {
      stdio: ["ignore", "pipe", "pipe"],
    });
    const note = (line: string): void => {
      appendFileSync(file, `${line}\n`);
      this.sawReady ||= /Server is ready|worker started/.test(line);
      this.sawFullDisk ||= /no space left|out of .*resources|disk is full/i.test(line);
      if (this.lastLines.push(line) > LAST_LINES) this.lastLines.shift();
    };
    for (const input of [child.stdout, child.stderr]) createInterface({ input }).on("line", note);
    child.on("error", ({ message }) => this.lastLines.push(message));
    this.stop = () => void child.kill();
    this.ended = new Promise((resolve) => {
      child.once("close", () => {
        closeSync(file);
        this.isOver = true;
        resolve();
      });
    });
  }

  /** Waits for the last lines of a container that has ended. The engine does not always end the stream itself. */
  async drain(): Promise<void> {
    const timer = setTimeout(this.stop, DRAIN_MS);
    await this.ended;
    clearTimeout(timer);
  }
}
