// Runs a command in a task over a websocket, as the official CLI does.

export interface Executed {
  readonly stdout: Buffer;
  readonly stderr: string;
  readonly exitCode: number | undefined;
  /** The websocket's close code and reason. */
  readonly closed: number;
  readonly reason: string;
}

export interface Exec {
  readonly region: string;
  readonly alloc: string;
  readonly command: readonly string[];
  /** Default "task". */
  readonly task?: string;
  readonly tty?: boolean;
  /** The API's messages, all sent at once. */
  readonly input?: readonly object[];
}

/** The messages that send `data` to a command in pieces of 2 KiB, as Nomad's CLI does, and then close its input. */
export function stdinOf(data: Buffer): object[] {
  const pieces = Array.from({ length: Math.ceil(data.length / 2048) }, (_, n) =>
    data.subarray(n * 2048, (n + 1) * 2048),
  );
  return [...pieces.map((it) => ({ stdin: { data: it.toString("base64") } })), { stdin: { close: true } }];
}

export function exec(http: string, given: Exec): Promise<Executed> {
  const { region, alloc, command, task = "task", tty = false, input = [] } = given;
  const query = new URLSearchParams({ task, command: JSON.stringify(command), tty: String(tty), region });
  const socket = new WebSocket(
    `${http.replace("http", "ws")}/v1/client/allocation/${alloc}/exec?${query}&ws_handshake=true`,
  );
  const output: Record<"stdout" | "stderr", Buffer[]> = { stdout: [], stderr: [] };
  let exitCode: number | undefined;
  socket.onopen = () => {
    for (const message of [{ version: 1, auth_token: "" }, ...input]) socket.send(JSON.stringify(message));
  };
  socket.onmessage = ({ data }) => {
    const message = JSON.parse(String(data));
    for (const stream of ["stdout", "stderr"] as const)
      output[stream].push(Buffer.from(message[stream]?.data ?? "", "base64"));
    if (message.exited === true) exitCode = message.result.exit_code ?? 0;
  };
  return new Promise((resolve) => {
    socket.onclose = ({ code: closed, reason }) =>
      resolve({
        stdout: Buffer.concat(output.stdout),
        stderr: Buffer.concat(output.stderr).toString(),
        exitCode,
        closed,
        reason,
      });
  });
}
