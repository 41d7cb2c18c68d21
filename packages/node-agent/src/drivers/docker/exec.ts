// Runs a command in a task's container, as `docker exec` does.
import { readFileSync } from "node:fs";
import type { Duplex } from "node:stream";
import { setTimeout } from "node:timers/promises";
import type { ExecProcess } from "../driver.ts";
import { resizeInTurn } from "../resize-in-turn.ts";
import type { Engine } from "./engine.ts";
import { FrameReader } from "./frames.ts";

/** The exit code of shells for a command that cannot be run. */
const NOT_RUN = 126;
/** Retries for one second in total. After that, the command is assumed to have exited. */
const RESIZE_ATTEMPTS = 20;
const RESIZE_PAUSE_MS = 50;

export function execInContainer(
  engine: Engine,
  container: string,
  command: readonly string[],
  tty: boolean,
): ExecProcess {
  type Listener = Parameters<ExecProcess["output"]>[0];
  let emit: Listener = () => undefined;
  const created = engine.post<{ readonly Id: string }>(`/containers/${container}/exec`, {
    body: { AttachStdin: true, AttachStdout: true, AttachStderr: true, Tty: tty, Cmd: command },
  });
  const connected = created.then(({ Id }) => engine.attach(`/exec/${Id}/start`, { Detach: false, Tty: tty }));
  const follow = async (): Promise<{ exitCode: number }> => {
    try {
      // Awaited together: if `created` rejects, so does `connected`, and an unhandled rejection crashes the agent.
      const [{ Id }, socket] = await Promise.all([created, connected]);
      await relay(socket, tty, (stream, data) => emit(stream, data));
      const { ExitCode } = await engine.get<{ readonly ExitCode: number | null }>(`/exec/${Id}/json`);
      return { exitCode: ExitCode ?? NOT_RUN };
    } catch (error) {
      emit("stderr", Buffer.from(`${(error as Error).message}\n`));
      return { exitCode: NOT_RUN };
    } finally {
      emit("stdout", undefined);
      emit("stderr", undefined);
    }
  };
  const withInput = (use: (socket: Duplex) => void) => {
    // `follow` reports a failure to connect.
    connected.then(use, () => undefined);
  };
  const resize = resizeInTurn(async (rows, columns) => {
    const [{ Id }] = await Promise.all([created, connected]);
    await setSize(engine, Id, rows, columns);
  });
  return {
    exited: follow(),
    output: (listener) => {
      emit = listener;
    },
    write: (data, taken) => withInput((socket) => socket.write(data, taken)),
    closeInput: () => withInput((socket) => socket.end()),
    resize: (rows, columns) => {
      if (tty && rows > 0 && columns > 0) resize(rows, columns);
    },
    kill: () => {
      withInput((socket) => socket.destroy());
      void created.then(({ Id }) => killCommand(engine, container, Id)).catch(() => undefined);
    },
  };
}

/** Retries, because the connection can open before the command has started and has a terminal. */
async function setSize(engine: Engine, id: string, rows: number, columns: number): Promise<void> {
  for (let attempt = 0; attempt < RESIZE_ATTEMPTS; attempt += 1) {
    try {
      return await engine.post(`/exec/${id}/resize`, { query: { h: rows, w: columns } });
    } catch {
      await setTimeout(RESIZE_PAUSE_MS);
    }
  }
}

async function relay(socket: Duplex, tty: boolean, emit: Parameters<ExecProcess["output"]>[0]): Promise<void> {
  const frames = new FrameReader();
  for await (const chunk of socket as AsyncIterable<Buffer>) {
    if (tty) await emit("stdout", chunk);
    else for (const { stream, data } of frames.read(chunk)) await emit(stream, data);
  }
}

/** The engine cannot kill an exec command, so the agent kills its PID, if that is local and still in the container. */
async function killCommand(engine: Engine, container: string, id: string): Promise<void> {
  if (!engine.isLocal) return;
  const { Running, Pid, ContainerID } = await engine.get<{
    readonly Running: boolean;
    readonly Pid: number;
    readonly ContainerID: string;
  }>(`/exec/${id}/json`);
  if (!Running || Pid <= 0 || ContainerID === "" || container === "") return;
  if (readFileSync(`/proc/${Pid}/cgroup`, "utf8").includes(ContainerID)) process.kill(Pid, "SIGKILL");
}
