// Finds a server of a login that answers, and learns from it which servers the region has now. One request does both.
import { readText } from "../transport/http.ts";
import { sleep } from "../transport/sleep.ts";
import type { HttpResponse } from "../transport/transport.ts";

/** A lost machine may drop packets, so the next is asked after this long, as in Happy Eyeballs. */
const HEAD_START_MS = 250;
const DEADLINE_MS = 3_000;

interface Machine {
  readonly Role: string;
  readonly Region: string;
  readonly RemoveTime?: number;
  readonly Addresses?: { readonly Http: string } | null | undefined;
}

/** Requests the list of machines. */
export type Ask = (address: string, signal: AbortSignal) => Promise<HttpResponse>;

export function addressesOf(machines: readonly Machine[], region: string): string[] {
  return machines
    .filter(({ Role, Region, RemoveTime }) => Role === "server" && Region === region && !RemoveTime)
    .flatMap(({ Addresses }) => (Addresses?.Http ? `https://${Addresses.Http}` : []));
}

/** The region's addresses, beginning with one that has answered. Undefined if none has. */
export async function findServers(known: readonly string[], region: string, ask: Ask): Promise<string[] | undefined> {
  const ended = new AbortController();
  const deadline = setTimeout(() => ended.abort(), DEADLINE_MS);
  let turn: Promise<unknown> = Promise.resolve();
  const attempts = known.map((address) => {
    const begun = turn;
    const attempt = begun.then(() => askOne(address));
    const headStart = begun.then(() => sleep(HEAD_START_MS, ended.signal));
    turn = Promise.race([attempt.then(() => headStart), headStart]).catch(() => undefined);
    return attempt;
  });
  async function askOne(address: string): Promise<string[]> {
    const { status, body } = await ask(address, ended.signal);
    // Such as a server that still waits for its region.
    if (status >= 500) throw new Error(`status ${status}`);
    const listed = status === 200 ? addressesOf(JSON.parse(await readText(body)), region) : [];
    const all = listed.length > 0 ? listed : known;
    return [...all.filter((it) => it === address), ...all.filter((it) => it !== address)];
  }
  const found = await Promise.any(attempts).catch(() => undefined);
  clearTimeout(deadline);
  ended.abort();
  return found;
}
