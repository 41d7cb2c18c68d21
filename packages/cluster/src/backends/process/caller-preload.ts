// Loaded into each agent of a process cluster before the agent's own code, so that the agent's connections say who is
// calling. The proxy that injects faults into the links between processes needs that: see `process-links.ts`.
import type { ForkOptions } from "node:child_process";
import type { Socket, TcpSocketConnectOpts } from "node:net";

// Avoid `import`, which would bind the original `fork` for the whole bundle before it is patched below.
const childProcess = process.getBuiltinModule("node:child_process");
const net = process.getBuiltinModule("node:net");
const { readFileSync } = process.getBuiltinModule("node:fs");
const { caller, listeners } = Object.fromEntries(new URL(import.meta.url).searchParams);

hideFromTasks();
passToForks();
redirectConnections();

/** Removes this preload from NODE_OPTIONS, because tasks inherit the agent's environment. */
function hideFromTasks(): void {
  const others = process.env.NODE_OPTIONS?.replace(/--import=\S*\/caller-preload\.js\S* ?/, "");
  if (others) process.env.NODE_OPTIONS = others;
  else delete process.env.NODE_OPTIONS;
}

/** Adds this preload to forked processes, such as the read-replica process. Tasks use `spawn`, and do not get it. */
function passToForks(): void {
  const { fork } = childProcess;
  childProcess.fork = ((file: string, args?: readonly string[], options?: ForkOptions) => {
    const execArgv = [...(options?.execArgv ?? process.execArgv), `--import=${import.meta.url}`];
    return fork(file, args, { ...options, execArgv });
  }) as typeof fork;
}

/**
 * Redirects each connection that is meant for one of the link proxy's listeners to the proxy's one shared port, the
 * gateway, and first sends a line with the listener's port and this agent's ID. Patching `net.connect` suffices,
 * because the gRPC and NATS clients both open a plain socket and then start TLS on it.
 */
function redirectConnections(): void {
  const { connect } = net;
  const redirect = (...args: unknown[]): Socket => {
    const [first, host] = args;
    const options = (typeof first === "object" ? first : { port: first, host }) as TcpSocketConnectOpts;
    const port = gatewayFor(options);
    if (port === undefined) return Reflect.apply(connect, net, args);
    const onConnect = args.find((arg): arg is () => void => typeof arg === "function");
    const socket = connect({ ...options, port }, onConnect);
    socket.write(`${options.port} ${caller}\n`);
    return socket;
  };
  net.connect = redirect;
  net.createConnection = redirect;
}

function gatewayFor({ host, port }: TcpSocketConnectOpts): number | undefined {
  if (host !== "127.0.0.1" && host !== "localhost") return undefined;
  try {
    return Number(readFileSync(`${listeners}/${port}`, "utf8"));
  } catch {
    // The link proxy does not listen on this port. The connection may be a task's health check, for example.
    return undefined;
  }
}
