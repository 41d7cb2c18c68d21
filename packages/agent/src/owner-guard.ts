// Keeps the machine's other users out of a `-dev` agent, and out of the agents of a local cluster.
import { timingSafeEqual } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import type { Socket } from "node:net";
import { networkInterfaces } from "node:os";
import { dirname, join } from "node:path";
import type { FastifyInstance } from "@steppe/http";
import type { GrpcListener } from "@steppe/rpc";
import { isFromOwner, NOT_THE_OWNER, OWNER_SECRET, ownerOf } from "@steppe/runtime/owner";
import type { AgentConfig } from "./config/index.ts";

interface Guard {
  readonly refusal: string;
  admits(socket: Socket, secret?: string): Promise<boolean>;
}

const OF_DEV_AGENT =
  "Permission denied: a -dev agent serves only the user who started it, and root. To serve every user, start it with -insecure";

export function guardHttp(app: FastifyInstance, config: AgentConfig): void {
  const guard = guardOf(config);
  if (guard === undefined) return;
  const admitted = new WeakSet<Socket>();
  app.addHook("onRequest", ({ raw: { socket }, headers }, reply, done) => {
    if (admitted.has(socket)) return done();
    void guard.admits(socket, headers[OWNER_SECRET]?.toString()).then((isAdmitted) => {
      if (!isAdmitted) return void reply.code(403).header("connection", "close").send(guard.refusal);
      admitted.add(socket);
      done();
    });
  });
}

export function guardGrpc(listener: GrpcListener, config: AgentConfig): GrpcListener {
  // With TLS, callers have proved a certificate.
  const guard = config.tls?.rpc ? undefined : guardOf(config);
  if (guard === undefined) return listener;
  let taken: ((connection: Socket) => void) | undefined;
  listener.handTo(async (socket) => {
    socket.on("error", () => socket.destroy());
    if ((await guard.admits(socket)) && taken !== undefined && !socket.destroyed) taken(socket);
    else socket.destroy();
  });
  return {
    ...listener,
    handTo(take) {
      taken = take;
    },
  };
}

function guardOf({ dev, insecure, configFiles, client, dataDir }: AgentConfig): Guard | undefined {
  const isOfCluster = process.env.STEPPE_LOCAL_CLUSTER === "1";
  if (!isOfCluster && (!dev || insecure)) return undefined;
  const secretFile = configFiles.map((it) => join(dirname(it), OWNER_SECRET)).find(existsSync);
  if (isOfCluster && secretFile !== undefined) return guardInContainer(readFileSync(secretFile));
  const owner = ownerOf(client.allocDir || dataDir);
  return { refusal: isOfCluster ? NOT_THE_OWNER : OF_DEV_AGENT, admits: (socket) => isFromOwner(socket, owner) };
}

function guardInContainer(secret: Buffer): Guard {
  const isSecret = (given: Buffer): boolean => given.length === secret.length && timingSafeEqual(given, secret);
  return {
    refusal: NOT_THE_OWNER,
    admits: async ({ remoteAddress = "" }, given = "") => isSecret(Buffer.from(given)) || isOfContainer(remoteAddress),
  };
}

/** Whether the address is on one of this container's networks, and is not the host's, which is a network's first. */
function isOfContainer(address: string): boolean {
  if (address.startsWith("127.")) return true;
  return Object.values(networkInterfaces()).some((all = []) =>
    all.some(({ family, address: own, netmask }) => {
      const mask = toNumber(netmask);
      return family === "IPv4" && ((toNumber(address) ^ toNumber(own)) & mask) === 0 && (toNumber(address) & ~mask) > 1;
    }),
  );
}

function toNumber(ipv4: string): number {
  return ipv4.split(".").reduce((sum, byte) => sum * 256 + Number(byte), 0);
}
