// Servers remember two things that no request can delete: idempotency keys and past events. After a reset of the
// cluster, the proxy keeps requests from meeting them. Until then, it changes no request.
import { createHash } from "node:crypto";
import type { Head } from "./http-messages.ts";

const EVENTS = "/v1/event/stream";

export class HiddenHistory {
  #resets = 0;
  /** By idempotency key: how many resets preceded its first use. */
  readonly #keys = new Map<string, number>();
  /** By region: its log index at the last reset. */
  #indexes: ReadonlyMap<string, number> = new Map();

  hide(indexes: ReadonlyMap<string, number>): void {
    this.#resets++;
    this.#indexes = indexes;
  }

  /** `agent` is the ID of the process that gets the request. */
  rewrite(agent: string, head: Head): Head {
    const [, url = ""] = head.words;
    const key = head.headers.get("idempotency-key");
    if (key && !this.#keys.has(key)) this.#keys.set(key, this.#resets);
    if (key && this.#keys.get(key) !== this.#resets) {
      const fresh = createHash("sha256").update(`${this.#resets} ${key}`).digest("hex");
      return replaced(head, /(?<=\nidempotency-key:)[^\r\n]*/i, ` ${fresh}`);
    }
    if (this.#resets === 0 || url.split("?")[0] !== EVENTS) return head;
    const query = new URLSearchParams(url.slice(EVENTS.length));
    const index = this.#firstIndex(query.get("region") ?? "", agent.split("/")[0] ?? "");
    // Only a stream that would start at the oldest event.
    if (!/^0?$/.test(query.get("index") ?? "")) return head;
    query.set("index", index);
    return replaced(head, url, `${EVENTS}?${query}`);
  }

  #firstIndex(region: string, own: string): string {
    if (region === "*") return [...this.#indexes].map(([name, index]) => `${name}:${index + 1}`).join();
    return String((this.#indexes.get(region) ?? this.#indexes.get(own) ?? 0) + 1);
  }
}

function replaced(head: Head, old: string | RegExp, text: string): Head {
  return {
    ...head,
    bytes: Buffer.from(
      head.bytes.toString("latin1").replace(old, () => text),
      "latin1",
    ),
  };
}
