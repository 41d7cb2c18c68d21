// Relays datagrams like a NAT: each sender gets its own socket to the target, so that replies can be routed back.
import { createSocket, type RemoteInfo, type Socket } from "node:dgram";
import type { Endpoint } from "../driver.ts";

/** UDP has no close, so a session ends after this much silence in both directions. Docker's own proxy waits as long. */
export const IDLE_MS = 90_000;
/** A DNS resolver sends each query from a new port, which could exhaust the agent's file descriptors. */
const SESSIONS_MAX = 1024;

interface Session {
  readonly socket: Socket;
  readonly idle: NodeJS.Timeout;
}

/** Returns the listening socket. Closing it ends all sessions, and its `error` event reports their errors too. */
export function relayUdp(own: Endpoint, target: Endpoint, sessionsMax = SESSIONS_MAX): Socket {
  const listener = createSocket("udp4");
  /** Keyed by the sender's address and port, least recently active first. */
  const sessions = new Map<string, Session>();

  function open(key: string, sender: RemoteInfo): Session {
    const [oldest = ""] = sessions.keys();
    if (sessions.size >= sessionsMax) end(oldest);
    // Bound explicitly, because `send` would bind the socket to all addresses.
    const socket = createSocket("udp4").bind(0, own.host).unref();
    const session = { socket, idle: setTimeout(end, IDLE_MS, key).unref() };
    socket.on("message", (reply, { address }) => {
      if (address !== target.host) return;
      touch(key, session);
      listener.send(reply, sender.port, sender.address);
    });
    socket.on("error", (error) => listener.emit("error", error));
    return session;
  }

  function touch(key: string, session: Session): void {
    sessions.delete(key);
    sessions.set(key, session);
    session.idle.refresh();
  }

  function end(key: string): void {
    const session = sessions.get(key);
    sessions.delete(key);
    clearTimeout(session?.idle);
    session?.socket.close();
  }

  listener.on("message", (datagram, sender) => {
    // Nothing can be sent back to port 0: `send` would throw.
    if (sender.port === 0) return;
    const key = `${sender.address}:${sender.port}`;
    const session = sessions.get(key) ?? open(key, sender);
    touch(key, session);
    session.socket.send(datagram, target.port, target.host);
  });
  listener.on("close", () => {
    for (const key of sessions.keys()) end(key);
  });
  return listener.bind(own.port, own.host).unref();
}
