// Stays in the host's network namespace, to which the hub cannot return, and creates a TCP socket there for each message.
import { parentPort } from "node:worker_threads";
import { tcpSocket } from "../../../network/linux.ts";

parentPort?.on("message", () => parentPort?.postMessage(tcpSocket()));
