// How much a process can keep on its heap before V8 or the kernel ends it.
import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";

const MIB = 2 ** 20;
/** What a server needs beside its heap: code, stacks, buffers and the young generation. */
const OUTSIDE_BYTES = 128 * MIB;

export interface HeapLimit {
  readonly bytes: number;
  /** Whether the container's memory ends before V8's limit does. */
  readonly isOfContainer: boolean;
}

export interface MemoryFacts {
  /** Node's options, those that take precedence last. */
  readonly options: string;
  /** Includes the young generation, which is much of a small heap but keeps nothing for long. */
  readonly v8Bytes: number;
  readonly machineBytes: number;
  /** The limit of the process's control group. 0 or a huge number if there is none. */
  readonly containerBytes: number;
}

export function heapLimit({ options, v8Bytes, machineBytes, containerBytes }: MemoryFacts = ownFacts()): HeapLimit {
  const option = (name: string) => {
    const pattern = new RegExp(`--${name.replaceAll("-", "[-_]")}[= ]+"?([\\d.]+)`, "g");
    return Number([...options.matchAll(pattern)].at(-1)?.[1] ?? 0);
  };
  const container = containerBytes > 0 && containerBytes < machineBytes ? containerBytes : Number.POSITIVE_INFINITY;
  // Node prefers the percentage, wherever it stands. Without either, the young generation is small unless it is set.
  const percentMib = Math.floor(
    (option("max-old-space-size-percentage") * Math.min(machineBytes, container)) / 100 / MIB,
  );
  const asked = (percentMib || option("max-old-space-size")) * MIB;
  const ofV8 = asked > 0 ? Math.min(asked, v8Bytes) : v8Bytes - 3 * option("max-semi-space-size") * MIB;
  const ofContainer = Math.max(container - OUTSIDE_BYTES, container / 2);
  return { bytes: Math.min(ofV8, ofContainer), isOfContainer: ofContainer < ofV8 };
}

function ownFacts(): MemoryFacts {
  return {
    options: [process.env.NODE_OPTIONS, ...process.execArgv].join(" "),
    v8Bytes: getHeapStatistics().heap_size_limit,
    machineBytes: totalmem(),
    containerBytes: process.constrainedMemory() ?? 0,
  };
}
