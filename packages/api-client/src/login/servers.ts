// Finds a server of a login that answers, and learns from it which servers there are now. One request does both.
import { ApiError } from "../transport/errors.ts";
import { readText } from "../transport/http.ts";
import { sleep } from "../transport/sleep.ts";
import type { HttpResponse } from "../transport/transport.ts";
import type { Server } from "./saved-login.ts";

/** A lost machine may drop packets, so the next is asked after this long, as in Happy Eyeballs. */
const HEAD_START_MS = 250;

interface Machine {
  readonly Role: string;
  readonly Region: string;
  readonly RemoveTime: number;
  readonly Addresses?: { readonly Http: string } | null | undefined;
}

/** Requests the list of machines. */
export type Ask = (address: string, signal: AbortSignal) => Promise<HttpResponse>;

interface Answer {
  readonly address: string;
  /** Empty if the server has refused to list them. */
  readonly servers: readonly Server[];
}

export function serversOf(machines: readonly Machine[]): Server[] {
  return machines.flatMap(({ Role, Region, RemoveTime, Addresses }) =>
    Role === "server" && !RemoveTime && Addresses ? { region: Region, address: `https://${Addresses.Http}` } : [],
  );
}

/** Undefined if all have failed. Rejects if some are still silent after `timeoutMs`. */
export async function firstAnswer(
  addresses: readonly string[],
  ask: Ask,
  timeoutMs: number,
): Promise<Answer | undefined> {
  const ended = new AbortController();
  const deadline = setTimeout(() => ended.abort(), timeoutMs);
  async function askOne(address: string): Promise<Answer> {
    const { status, body } = await ask(address, ended.signal);
    // Such as a server that still waits for its region.
    if (status >= 500) throw new Error(`status ${status}`);
    return { address, servers: status === 200 ? serversOf(JSON.parse(await readText(body))) : [] };
  }
  let turn: Promise<unknown> = Promise.resolve();
  const attempts = addresses.map((address) => {
    const attempt = turn.then(() => askOne(address));
    const headStart = turn.then(() => sleep(HEAD_START_MS, ended.signal));
    // A failure ends the head start early.
    turn = Promise.race([attempt.then(() => headStart), headStart]).catch(() => undefined);
    return attempt;
  });
  const answer = await Promise.any(attempts).catch(() => undefined);
  clearTimeout(deadline);
  if (answer === undefined && ended.signal.aborted)
    throw new ApiError(0, `none of ${addresses.join(", ")} has answered in ${timeoutMs / 1000} s`);
  ended.abort();
  return answer;
}
