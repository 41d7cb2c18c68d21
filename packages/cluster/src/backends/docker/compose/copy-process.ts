// The entry point of the container that copies the data that a Compose project mounts from the user's machine into the
// cluster's private volumes. Only a container can read other users' files and preserve their ownership. Progress goes
// to stdout, and the reason for a failure to stderr.
import { writeSync } from "node:fs";
import { type CopyLimits, planCopy } from "./copy-tree.ts";
import type { CopierOrder } from "./private-volumes.ts";

/** For each tree. A search runs several clusters at once, each with its copies. */
const LIMITS: CopyLimits = { bytes: 4 * 2 ** 30, files: 500_000, restMs: 10_000 };
const PROGRESS_EVERY_MS = 2_000;

const megabytes = (bytes: number): string => (bytes / 1e6).toFixed(1);

// All trees are measured first, so that one that is too large is refused before any is copied.
const orders: CopierOrder[] = JSON.parse(process.argv[2] ?? "");
for (const { order, copy } of orders.map((order) => ({ order, copy: orExit(order, () => planCopy(order, LIMITS)) }))) {
  let nextMs = 0;
  orExit(order, () =>
    copy((bytes, total) => {
      if (order.only !== undefined || total === 0 || performance.now() < nextMs) return;
      nextMs = performance.now() + PROGRESS_EVERY_MS;
      writeSync(1, `Copying ${order.name}: ${megabytes(bytes)} of ${megabytes(total)} MB\n`);
    }),
  );
}

function orExit<T>({ name, remedy }: CopierOrder, work: () => T): T {
  try {
    return work();
  } catch (error) {
    writeSync(2, `cannot copy ${name}: ${(error as Error).message}. ${remedy}`);
    process.exit(1);
  }
}
