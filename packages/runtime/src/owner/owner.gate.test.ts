// Real connections of another user, `nobody`, so these tests need root.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { isFromOwner, openSocketQueries, ownerOf, peerOf } from "./owner.ts";

const NOBODY = 65_534;
const AS_NOBODY = ["setpriv", `--reuid=${NOBODY}`, `--regid=${NOBODY}`, "--clear-groups"];

async function listen(host: string) {
  const server = createServer({ allowHalfOpen: true });
  onTestFinished(() => void server.close());
  await once(server.listen(0, host), "listening");
  return { server, port: (server.address() as AddressInfo).port };
}

/** Resolves with our end of a connection that a shell makes, and holds until its input ends. */
async function connection(prefix: readonly string[], host = "127.0.0.1", listenAt = host) {
  const { server, port } = await listen(listenAt);
  const [program = "", ...args] = [...prefix, "bash", "-c", `exec 3<>/dev/tcp/${host}/${port}; read`];
  const child = spawn(program, args, { cwd: "/" });
  const [socket] = (await once(server, "connection")) as [Socket];
  onTestFinished(() => void [socket.destroy(), child.stdin.end()]);
  return { socket, child };
}

const supervisor = (folder: string) => ["sh", "-c", 'shift; "$@"; true', "steppe-task", `${folder}/task.1.exit`];

describe.each(["with node:ffi", "without it"])("%s", (kind) => {
  beforeAll(() => {
    const builtins = vi.spyOn(process, "getBuiltinModule");
    if (kind === "without it") builtins.mockReturnValue(undefined);
    openSocketQueries();
    builtins.mockRestore();
  });

  test.each([
    ["127.0.0.1", "127.0.0.1"],
    ["127.0.0.2", "127.0.0.2"],
    ["::1", "::1"],
    ["::ffff:127.0.0.1", "127.0.0.1"],
    ["127.0.0.1", "::"],
  ])("only the owner is admitted at %s, by a listener on %s", async (host, listenAt) => {
    const [own, other] = [await connection([], host, listenAt), await connection(AS_NOBODY, host, listenAt)];

    expect(await peerOf(other.socket)).toMatchObject({ uid: NOBODY });
    expect([await isFromOwner(own.socket, ownerOf()), await isFromOwner(other.socket, ownerOf())]).toEqual([
      true,
      false,
    ]);
  });

  test("only node:ffi makes the tables needless", async () => {
    const { socket } = await connection(AS_NOBODY);
    expect(await peerOf(socket, "/missing")).toEqual(
      kind === "without it" ? "untold" : expect.objectContaining({ uid: NOBODY }),
    );
  });

  test("a caller that has closed its socket does not pass for root", async () => {
    const { socket, child } = await connection(AS_NOBODY);
    child.stdin.end();
    await once(child, "exit");

    expect(await isFromOwner(socket, ownerOf())).toBe(false);
  });

  test("the user who ran sudo is an owner", async () => {
    vi.stubEnv("SUDO_UID", String(NOBODY));
    onTestFinished(() => void vi.unstubAllEnvs());

    expect(await isFromOwner((await connection(AS_NOBODY)).socket, ownerOf())).toBe(true);
  });

  test("the owner's task is admitted as any user, unlike that user's other processes and imitations", async () => {
    const callers = [
      [...supervisor("/cluster/alloc"), ...AS_NOBODY],
      AS_NOBODY,
      [...supervisor("/cluster-2/alloc"), ...AS_NOBODY],
      [...AS_NOBODY, ...supervisor("/cluster/alloc")],
    ];
    const connections = await Promise.all(callers.map((it) => connection(it)));
    const admitted = await Promise.all(connections.map(({ socket }) => isFromOwner(socket, ownerOf("/cluster"))));

    expect(admitted).toEqual([true, false, false, false]);
  });

  test("connections that arrive together are all identified", async () => {
    const { server, port } = await listen("127.0.0.1");
    const sockets: Socket[] = [];
    const checks: Promise<boolean>[] = [];
    const { promise: haveArrived, resolve } = Promise.withResolvers<void>();
    server.on("connection", (socket) => {
      sockets.push(socket);
      if (checks.push(isFromOwner(socket, ownerOf())) === 200) resolve();
    });
    onTestFinished(() => void sockets.map((it) => it.destroy()));
    for (let n = 0; n < 200; n++) sockets.push(connect(port, "127.0.0.1"));
    await haveArrived;

    expect(new Set(await Promise.all(checks))).toEqual(new Set([true]));
  });
});
