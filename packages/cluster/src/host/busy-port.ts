import { createServer } from "node:net";

export function portInUse(port: number): Error {
  return new Error(
    `port ${port} is in use: stop the program that listens on it, or start a new cluster on other ports with -http-port`,
  );
}

/** Rejects, with what to do, when that port of loopback cannot be listened on. */
export async function refuseBusyPort(port: number): Promise<void> {
  const server = createServer();
  await new Promise((resolve, reject) => {
    server.once("error", ({ code }: NodeJS.ErrnoException) => {
      reject(
        code === "EADDRINUSE"
          ? portInUse(port)
          : new Error(`cannot listen on port ${port} (${code}): choose another with -http-port`),
      );
    });
    server.listen(port, "127.0.0.1", () => server.close(resolve));
  });
}
