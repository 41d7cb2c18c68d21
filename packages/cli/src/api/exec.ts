import WebSocket from "ws";
import type { Api } from "./connection.ts";

export interface TaskCommand {
  readonly allocation: string;
  readonly task: string;
  readonly command: readonly string[];
  readonly hasInput: boolean;
  readonly isTerminal: boolean;
  /** Typing this character and a dot at the start of a line ends the session. */
  readonly escapeCharacter: string;
}

/** A message from the agent: output in base64, or the command's exit status. */
interface Frame {
  readonly stdout?: { readonly data?: string };
  readonly stderr?: { readonly data?: string };
  readonly exited?: boolean;
  readonly result?: { readonly exit_code?: number };
}

/** As in Nomad's CLI. A proxy closes a silent connection, and Nomad's agents send no pings. */
const HEARTBEAT_MS = 10_000;

type Send = (frame: object, sent?: () => void) => void;

/** Runs a command in a task's environment, on this process's standard streams. Resolves with the exit code. */
export async function runInTask(api: Api, command: TaskCommand): Promise<number> {
  const socket = open(api, command);
  const send: Send = (frame, sent) => socket.send(JSON.stringify(frame), sent);
  const resize = (): void => send({ tty_size: { height: process.stdout.rows, width: process.stdout.columns } });
  const end = (): void => socket.close();
  return await new Promise((resolve, reject) => {
    let code: number | undefined;
    let heartbeat: NodeJS.Timeout | undefined;
    socket.on("open", () => {
      heartbeat = setInterval(send, HEARTBEAT_MS, {});
      if (command.isTerminal) {
        process.stdin.setRawMode(true);
        process.stdout.on("resize", resize);
        resize();
      }
      if (command.hasInput) sendInput(send, end, command);
      else send({ stdin: { close: true } });
    });
    socket.on("message", (data) => {
      const { stdout, stderr, exited, result } = JSON.parse(String(data)) as Frame;
      if (stdout?.data !== undefined) process.stdout.write(Buffer.from(stdout.data, "base64"));
      if (stderr?.data !== undefined) process.stderr.write(Buffer.from(stderr.data, "base64"));
      if (exited) code = result?.exit_code ?? 0;
    });
    socket.on("error", reject);
    socket.on("close", (_, reason) => {
      clearInterval(heartbeat);
      if (command.isTerminal) process.stdin.setRawMode(false);
      if (code !== undefined) resolve(code);
      else reject(new Error(String(reason) || "the exec session closed before the command exited"));
    });
  });
}

function open(api: Api, { allocation, task, command, isTerminal }: TaskCommand): WebSocket {
  const { upgrade, token } = api.connection;
  const target = api.url("GET /v1/client/allocation/{id}/exec", {
    id: allocation,
    query: {
      task,
      command: JSON.stringify(command),
      tty: isTerminal,
      ws_handshake: token === "" ? undefined : true,
    },
  });
  const socket = new WebSocket(...upgrade(target));
  if (token !== "") socket.on("open", () => socket.send(JSON.stringify({ version: 1, auth_token: token })));
  return socket;
}

function sendInput(send: Send, end: () => void, { isTerminal, escapeCharacter }: TaskCommand): void {
  let line = "";
  process.stdin.on("data", (data: Buffer) => {
    if (isTerminal) {
      line = (line + data.toString("latin1")).split(/[\r\n]/).at(-1) ?? "";
      if (line === `${escapeCharacter}.`) return end();
    }
    // A pipe is read only as fast as the command takes its input. A terminal is always read, for the escape sequence.
    if (!isTerminal) process.stdin.pause();
    send({ stdin: { data: data.toString("base64") } }, () => process.stdin.resume());
  });
  process.stdin.on("end", () => send({ stdin: { close: true } }));
}
