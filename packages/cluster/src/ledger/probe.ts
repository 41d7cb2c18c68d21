import { randomUUID } from "node:crypto";
import type { Entries } from "./entries.ts";
import type { FailoverClient, Sent } from "./failover-client.ts";

interface ProbeVariable {
  readonly ModifyIndex: number;
  /** `count`: the writes so far, including this one. `write`: this one's own ID. */
  readonly Items: { readonly count?: string; readonly write?: string } | null;
}

/**
 * One variable that stands for any number of writes. Each is a compare-and-set on the one before, so a later write
 * cannot cover up a lost one, and a write that is executed twice conflicts with itself.
 */
export class Probe {
  readonly id: number;
  /** After a conflict the variable is evidence, and must not be written again. */
  hasConflict = false;
  readonly #entries: Entries;

  constructor(entries: Entries, region: string) {
    const name = `steppe-cluster/${randomUUID()}`;
    this.id = entries.add({ kind: "probe", region, namespace: "default", name, count: 0, index: 0 });
    this.#entries = entries;
  }

  /** The client must take 409 as final. */
  async write(client: FailoverClient): Promise<Sent> {
    const { region, name, count, index } = this.#entries.get(this.id);
    const Items = { count: String(count + 1), write: randomUUID() };
    const sent = await client.send<ProbeVariable>("PUT", `/v1/var/${name}?cas=${index}`, { Items });
    if (sent.answer === undefined) return sent;
    const { status, body } = sent.answer;
    this.hasConflict = status === 409;
    if (this.hasConflict && body.Items?.write !== Items.write) return { ...sent, outcome: "failed" };
    const doubled = this.hasConflict ? `${region} applied a test write twice despite its Idempotency-Key.` : undefined;
    this.#entries.update(this.id, { count: count + 1, index: body.ModifyIndex, doubled });
    return sent;
  }
}
