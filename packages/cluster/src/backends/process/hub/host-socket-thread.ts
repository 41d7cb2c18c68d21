// A thread of the hub. It stays in the host's network namespace, to which the hub's main thread cannot return, and
// creates sockets there on request.
import { parentPort } from "node:worker_threads";
import { inetSocket, type Protocol } from "../../../network/linux.ts";

parentPort?.on("message", (protocol: Protocol) => parentPort?.postMessage(inetSocket(protocol)));
