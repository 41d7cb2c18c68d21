// With unique values, each read and each cas names the one operation that it follows. A chain is a write, or the
// initial state, and the swaps that follow it one after another. Nothing else can come between its operations.
import { deadlineOf } from "../judgement.ts";
import type { Finding } from "./findings.ts";
import { type RegisterOperation, type State, seenBy, writtenBy } from "./operation.ts";

/** One value of the register. */
export interface Version {
  /** Undefined for the initial state. */
  readonly writer: RegisterOperation | undefined;
  /** An acknowledged operation that shows that the writer took effect. Without one, it is best left out. */
  proof: RegisterOperation | undefined;
  previous: Version | undefined;
  next: Version | undefined;
  /** The first version of its chain. */
  head: Version | undefined;
  /** Of the writers in the chain up to here, the one that started last. */
  lastWriter: RegisterOperation | undefined;
  /** Of the operations on this version and the later ones in the chain, the one that was acknowledged first. */
  firstEnded: RegisterOperation | undefined;
}

/** An operation that certainly took effect, and the version that it read or wrote. */
export interface Step {
  readonly operation: RegisterOperation;
  readonly version: Version;
}

export interface Chains {
  readonly versions: ReadonlyMap<State | undefined, Version>;
  /** By their start. */
  readonly steps: readonly Step[];
  /** The operations that fit no chain. Such a cas starts a chain of its own, so that the rest can still be checked. */
  readonly findings: readonly Finding[];
}

type Versions = Chains["versions"];

/** `operations` are sorted by start, and none failed or is a mismatch. Undefined if a value is written twice. */
export function buildChains(operations: readonly RegisterOperation[]): Chains | undefined {
  const versions = new Map<State | undefined, Version>([[null, versionOf(undefined)]]);
  for (const operation of operations) {
    const value = writtenBy(operation);
    if (value === undefined) continue;
    if (versions.has(value)) return undefined;
    versions.set(value, versionOf(operation));
  }
  for (const operation of operations) if (operation.outcome === "ok") prove(operation, versions);
  const findings = link(versions);
  const steps: Step[] = [];
  for (const operation of operations) {
    const version = versions.get(writtenBy(operation) ?? seenBy(operation));
    if (version === undefined || deadlineOf(operation) < (version.lastWriter?.start ?? -Infinity)) {
      findings.push({ kind: "never written", operation, context: () => [version?.lastWriter] });
    } else if (version.head !== undefined) {
      steps.push({ operation, version });
      version.firstEnded = firstEndedOf(version.firstEnded, operation);
    }
  }
  for (const last of versions.values()) {
    if (last.next !== undefined) continue;
    for (let it = last; it.previous !== undefined; it = it.previous) {
      it.previous.firstEnded = firstEndedOf(it.previous.firstEnded, it.firstEnded);
    }
  }
  return { versions, steps, findings };
}

function versionOf(writer: RegisterOperation | undefined): Version {
  const proof = writer?.outcome === "ok" ? writer : undefined;
  return {
    writer,
    proof,
    previous: undefined,
    next: undefined,
    head: undefined,
    lastWriter: writer,
    firstEnded: undefined,
  };
}

/** An unknown write or cas took effect if its value was seen, and then so did whatever that cas saw. */
function prove(proof: RegisterOperation, versions: Versions): void {
  let version = versions.get(seenBy(proof));
  for (; version?.writer !== undefined && version.proof === undefined; version = versions.get(seenBy(version.writer))) {
    version.proof = proof;
  }
}

function link(versions: Versions): Finding[] {
  const findings: Finding[] = [];
  const proven = [...versions.values()].filter(({ writer, proof }) => writer === undefined || proof !== undefined);
  for (const version of proven) {
    const { writer: operation, proof } = version;
    if (operation?.call.op !== "cas") continue;
    const previous = versions.get(operation.call.expected);
    if (previous === undefined) {
      findings.push({ kind: "never written", operation, context: () => [proof] });
    } else if (previous.next !== undefined) {
      const rival = previous.next;
      findings.push({
        kind: "lost update",
        operation,
        context: () => [previous.writer, rival.writer, rival.proof, proof],
      });
    } else {
      previous.next = version;
      version.previous = previous;
    }
  }
  for (const version of proven) if (version.previous === undefined) startChain(version);
  for (const version of proven) {
    const { writer: operation, proof, previous, head } = version;
    if (head !== undefined || previous === undefined || operation === undefined) continue;
    // Swaps in a cycle, each of which needs the value of another.
    findings.push({ kind: "never written", operation, context: () => [proof] });
    previous.next = undefined;
    version.previous = undefined;
    startChain(version);
  }
  return findings;
}

function startChain(head: Version): void {
  for (let it: Version | undefined = head; it !== undefined; it = it.next) {
    it.head = head;
    const inherited = it.previous?.lastWriter;
    if (inherited !== undefined && inherited.start > (it.writer?.start ?? -Infinity)) it.lastWriter = inherited;
  }
}

function firstEndedOf(
  a: RegisterOperation | undefined,
  b: RegisterOperation | undefined,
): RegisterOperation | undefined {
  return a === undefined || (b !== undefined && deadlineOf(b) < deadlineOf(a)) ? b : a;
}
