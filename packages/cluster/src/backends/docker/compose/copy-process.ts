// The program of the container that fills the private volumes. Only a container can read and keep the files of other users.
// It prints its progress, and on its standard error why it failed.
import { writeSync } from "node:fs";
import { type CopyOrder, copyTree } from "./copy-tree.ts";

/** For each tree. A search makes a copy for each trial that runs. */
const BYTES_MAX = 4 * 2 ** 30;
const PROGRESS_EVERY_MS = 2_000;

const megabytes = (bytes: number): string => (bytes / 1e6).toFixed(1);

for (const order of JSON.parse(process.argv[2] ?? "") as CopyOrder[]) {
  let nextMs = 0;
  try {
    copyTree(order, BYTES_MAX, (bytes, total) => {
      if (order.only !== undefined || total === 0 || performance.now() < nextMs) return;
      nextMs = performance.now() + PROGRESS_EVERY_MS;
      writeSync(1, `Copying ${order.name}: ${megabytes(bytes)} of ${megabytes(total)} MB\n`);
    });
  } catch (error) {
    const { message } = error as Error;
    const reason =
      error instanceof RangeError ? `${message}, the limit for a copy` : `cannot copy ${order.name}: ${message}`;
    writeSync(2, `${reason}. To start without its data, pass -compose-mounts ${order.name}=empty`);
    process.exit(1);
  }
}
