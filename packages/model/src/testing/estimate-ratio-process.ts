// Decodes copies of the job on standard input, and prints their estimated size divided by their size on the heap.
// In a test's own process, garbage of earlier tests could be freed between the two readings.
import { buffer } from "node:stream/consumers";
import { Job } from "@steppe/proto";
import { collectGarbage } from "@steppe/runtime";
import { heapBytes } from "../machine/heap-bytes.ts";

function heapUsed(): number {
  collectGarbage();
  return process.memoryUsage().heapUsed;
}

const encoded = await buffer(process.stdin);
// Some of the start's garbage takes several collections to go.
let before = heapUsed();
for (let next = heapUsed(); next < before; next = heapUsed()) before = next;
const jobs = Array.from({ length: Number(process.argv[2]) }, () => Job.decode(encoded));
const bytes = heapUsed() - before;
process.stdout.write(String(heapBytes(jobs) / bytes));
