// The thread that serves one mount. It blocks between requests, and reads its messages whenever `statfs` was called.
import { type MessagePort, parentPort, receiveMessageOnPort, workerData } from "node:worker_threads";
import type { Disk, DiskChange, DiskOutcome } from "./disks.ts";
import { FuseServer } from "./fuse.ts";
import { LossyDisk } from "./lossy-disk.ts";

export interface DiskThreadData {
  readonly disk: Disk;
  /** The descriptors of /dev/fuse and of the real directory, which the main thread closes. */
  readonly device: number;
  readonly root: number;
}

const { disk, device, root } = workerData as DiskThreadData;
const port = parentPort as MessagePort;
const lossy = new LossyDisk(disk, root);
const server = new FuseServer(device, lossy);

port.postMessage([]);
for (;;) {
  server.serve();
  const change: DiskChange | undefined = receiveMessageOnPort(port)?.message;
  if (change === undefined) continue;
  if (change.kind === "sync") lossy.syncAll();
  const damage = change.kind === "power-loss" ? lossy.losePower(change) : [];
  port.postMessage({ damage, lastWrites: lossy.lastWrites } satisfies DiskOutcome);
  // After any other change, what the kernel has cached is wrong, and the disk is mounted anew.
  if (change.kind !== "sync") break;
}
