// A thread of the hub. It stays in the host's network namespace, to which the hub's main thread cannot return, and
// creates sockets there on request. Its first message is the directory that lists the host's sockets.
import { readlinkSync } from "node:fs";
import { parentPort } from "node:worker_threads";
import { inetSocket, type Protocol } from "../../../network/linux.ts";

parentPort?.postMessage(`/proc/${readlinkSync("/proc/thread-self")}/net`);
parentPort?.on("message", (protocol: Protocol) => parentPort?.postMessage(inetSocket(protocol)));
