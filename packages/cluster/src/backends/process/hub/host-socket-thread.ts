// Stays in the host's network namespace, to which the hub cannot return, and creates a socket there for each message.
import { parentPort } from "node:worker_threads";
import { inetSocket, type Protocol } from "../../../network/linux.ts";

parentPort?.on("message", (protocol: Protocol) => parentPort?.postMessage(inetSocket(protocol)));
