// One shell in a task. The messages are those of the API's exec.
import { ApiError } from "@steppe/api-client";
import type { Terminal } from "@xterm/xterm";
import { api, quietApi, token } from "../api/request.ts";
import { hasEnded } from "../pages/allocation/ended.ts";
import type { TaskPlace } from "../pages/allocation/terminal-address.ts";

interface Message {
  readonly stdout?: { readonly data?: string };
  readonly stderr?: { readonly data?: string };
  readonly exited?: boolean;
  readonly result?: { readonly exit_code?: number };
}

export interface Ending {
  readonly text: string;
  readonly needsToken?: boolean;
}

/** The best that the task has. */
const SHELL = ["/bin/sh", "-c", "exec $(command -v bash || command -v sh)"];
/** The agent refuses a message of more than 1 MiB. */
const INPUT_BYTES = 16 * 1024;
/** The close code of a refusal is this plus an HTTP status. */
const CLOSE_BASE = 4000;

/** Resolves when the session is over. */
export async function runSession(terminal: Terminal, place: TaskPlace, signal: AbortSignal): Promise<Ending> {
  const { region, allocation: id, task } = place;
  const query = { task, tty: true, command: JSON.stringify(SHELL), ws_handshake: true };
  const address = new URL(`..${api.url("GET /v1/client/allocation/{id}/exec", { id, region, query })}`, location.href);
  address.protocol = address.protocol.replace("http", "ws");
  const socket = new WebSocket(address);
  const send = (message: object) => {
    if (socket.readyState === WebSocket.OPEN) socket.send(JSON.stringify(message));
  };
  const sendSize = () => send({ tty_size: { height: terminal.rows, width: terminal.cols } });
  const sendInput = (text: string) => {
    const bytes = new TextEncoder().encode(text);
    for (let at = 0; at < bytes.length; at += INPUT_BYTES)
      send({ stdin: { data: btoa(String.fromCharCode(...bytes.subarray(at, at + INPUT_BYTES))) } });
  };
  let exitCode: number | undefined;
  socket.onopen = () => {
    send({ version: 1, auth_token: token.value });
    sendSize();
    // The last session may have broken off within a line, or a full-screen program.
    if (terminal.buffer.active.type === "alternate") terminal.reset();
    else if (terminal.buffer.active.cursorX > 0) terminal.write("\r\n");
  };
  socket.onmessage = ({ data }) => {
    const { stdout, stderr, exited, result } = JSON.parse(String(data)) as Message;
    for (const output of [stdout, stderr])
      if (output?.data) terminal.write(Uint8Array.from(atob(output.data), (it) => it.charCodeAt(0)));
    if (exited) exitCode = result?.exit_code ?? 0;
  };
  const listeners = [terminal.onData(sendInput), terminal.onResize(sendSize)];
  signal.addEventListener("abort", () => socket.close());
  terminal.focus();
  const { code, reason } = await new Promise<CloseEvent>((resolve) => (socket.onclose = resolve));
  for (const listener of listeners) listener.dispose();
  if (exitCode !== undefined) return { text: `The shell exited with code ${exitCode}.` };
  if (code < CLOSE_BASE) return { text: "The connection was lost, or the agent could not be reached." };
  return await explain(place, code - CLOSE_BASE, reason);
}

/** The API says "not found" also of an allocation that the token may not see. */
async function explain({ region, allocation: id }: TaskPlace, status: number, reason: string): Promise<Ending> {
  const [found, self] = await Promise.all([
    quietApi.call("GET /v1/allocation/{id}", { id, region }).catch(() => undefined),
    quietApi.call("GET /v1/acl/token/self", { region }).catch((error: Error) => error),
  ]);
  if (found && hasEnded(found)) return { text: `The allocation has ended: it is ${found.ClientStatus}.` };
  const isHidden = status === 404 && found === undefined;
  if (status !== 403 && !isHidden) return { text: `The terminal is not available: ${reason}` };
  if (self instanceof ApiError && self.status === 403 && token.value !== "")
    return { text: `Region ${region} does not accept the token: ${self.message}.`, needsToken: true };
  const seesAll = !(self instanceof Error) && (self.Type === "management" || self.AccessorID === "acls-disabled");
  const missing = `Region ${region} has no allocation ${id.slice(0, 8)}`;
  if (seesAll) return { text: `${missing}. It may have been garbage collected.` };
  if (token.value === "") return { text: "The terminal needs an ACL token.", needsToken: true };
  if (isHidden) return { text: `${missing}, or the token has no access to its namespace.` };
  const namespace = found ? `namespace ${found.Namespace}` : "the allocation's namespace";
  return { text: `The token needs alloc-exec in ${namespace}, and alloc-node-exec if the task group uses raw_exec.` };
}
