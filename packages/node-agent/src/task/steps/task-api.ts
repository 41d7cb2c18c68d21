// Serves the agent's HTTP API on a Unix socket in `secrets/`, so that a task needs no address or certificate to call
// it.
import { once } from "node:events";
import { mkdtempSync, rmSync, symlinkSync, unlinkSync } from "node:fs";
import { createServer, type Server, type Socket } from "node:net";
import { join } from "node:path";
import type { Logger } from "@steppe/model";
import { unlessMissing } from "@steppe/runtime/unless-missing";
import { type Pinned, pinInside } from "../../inside-dir.ts";
import * as taskEvents from "../events.ts";
import type { Additions, PrestartRequest, PrestartStep } from "../prestart.ts";

/** Serves HTTP on a connection from a task. */
export type ServeTask = (socket: Socket) => void;

const NAME = "api.sock";
/** The limit on macOS. Linux allows 107. If `NOMAD_UNIX_ADDR` is longer, a task must connect by the relative `secrets/api.sock`. */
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

  /** A failure to create the socket does not fail the task, which may not need the API. */
  async run({ context, note }: PrestartRequest): Promise<Additions> {
    try {
      this.#server ??= await listen(context.taskDir, this.#serve);
    } catch (error) {
      this.#logger.warn({ err: error, task: context.taskName }, "failed to create the Task API socket");
      note(taskEvents.hookMessage(`Failed to create the Task API socket ${NAME}: ${(error as Error).message}`));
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
  // The directory stays pinned until the server closes, because closing unlinks the socket through this path.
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

/** A socket path within the length limit: through /proc, or else through a symlink that lasts as long as the server. */
function shortPath(folder: Pinned, server: Server): string {
  if (Buffer.byteLength(folder.entry(NAME)) <= SOCKET_PATH_BYTES_MAX) return folder.entry(NAME);
  // Avoid TMPDIR, whose own path may be too long.
  const holder = mkdtempSync("/tmp/steppe-socket-");
  server.once("close", () => rmSync(holder, { recursive: true, force: true }));
  symlinkSync(folder.path, join(holder, "secrets"));
  return join(holder, "secrets", NAME);
}

/**
 * Creates the socket so that anyone who can reach its directory may connect. Uses the umask, because a later chmod
 * could hit a file that the task has swapped in.
 */
function listenForAll(server: Server, path: string): void {
  const umask = process.umask(0);
  try {
    server.listen(path);
  } finally {
    process.umask(umask);
  }
}
