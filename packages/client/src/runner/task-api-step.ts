// The agent's HTTP API as a socket among the task's secrets: a task needs neither an address nor a certificate for it.
import { once } from "node:events";
import { mkdtempSync, rmSync, symlinkSync, unlinkSync } from "node:fs";
import { createServer, type Server, type Socket } from "node:net";
import { join } from "node:path";
import type { Logger } from "@steppe/model";
import { type Pinned, pinInside, unlessMissing } from "../inside-dir.ts";
import * as happen from "../task/events.ts";
import type { Additions, PrestartRequest, PrestartStep } from "../task/prestart.ts";

/** Answers HTTP on a connection of a task. */
export type ServeTask = (socket: Socket) => void;

const NAME = "api.sock";
/** On macOS; Linux allows 107. */
const SOCKET_PATH_BYTES_MAX = 103;

export class TaskApiStep implements PrestartStep {
  readonly name = "api";
  readonly #serve: ServeTask;
  readonly #logger: Logger;
  #server: Server | undefined;

  constructor(serve: ServeTask, logger: Logger) {
    this.#serve = serve;
    this.#logger = logger;
  }

  /** A task that has no use for the API runs without it, too. */
  async run({ context, note }: PrestartRequest): Promise<Additions> {
    try {
      this.#server ??= await listen(context.taskDir, this.#serve);
    } catch (error) {
      this.#logger.warn({ err: error, task: context.taskName }, "failed to create the Task API socket");
      note(happen.hookMessage(`Failed to create the Task API socket ${NAME}: ${(error as Error).message}`));
      return {};
    }
    return { env: { NOMAD_UNIX_ADDR: `unix://${context.env.NOMAD_SECRETS_DIR}/${NAME}` } };
  }

  close(): void {
    this.#server?.close();
    this.#server = undefined;
  }
}

async function listen(taskDir: string, serve: ServeTask): Promise<Server> {
  // Pinned until the server closes, which unlinks the socket by this name.
  const folder = pinInside(taskDir, join(taskDir, "secrets"), { create: true });
  const server = createServer(serve).once("close", () => folder[Symbol.dispose]());
  try {
    unlessMissing(() => unlinkSync(folder.entry(NAME)));
    listenForAll(server, shortPath(folder, server));
    await once(server, "listening");
    return server;
  } catch (error) {
    server.close();
    throw error;
  }
}

/** A pinned folder has a short name in /proc. Without /proc, it gets a link that lasts until the server closes. */
function shortPath(folder: Pinned, server: Server): string {
  if (Buffer.byteLength(folder.entry(NAME)) <= SOCKET_PATH_BYTES_MAX) return folder.entry(NAME);
  // Not in TMPDIR, which may be long itself.
  const holder = mkdtempSync("/tmp/steppe-socket-");
  server.once("close", () => rmSync(holder, { recursive: true, force: true }));
  symlinkSync(folder.path, join(holder, "secrets"));
  return join(holder, "secrets", NAME);
}

/** Whoever gets to the folder may connect. Rights that are given afterwards might go to what a task put in its place. */
function listenForAll(server: Server, path: string): void {
  const umask = process.umask(0);
  try {
    server.listen(path);
  } finally {
    process.umask(umask);
  }
}
