// When a client uses the saved login, and how it then follows the servers.
import { parseAddress } from "../transport/address.ts";
import { isNode } from "../transport/agent.ts";
import { connectionOf, type OwnOptions } from "../transport/connect.ts";
import { tokenHeader } from "../transport/http.ts";
import type { ClientOptions } from "../transport/options.ts";
import type { HttpOptions } from "../transport/transport.ts";
import { addressesIn, type Login, loginFiles, readLogin, saveServers } from "./saved-login.ts";
import { type Ask, firstAnswer } from "./servers.ts";

const LOOKUP_MS = 10_000;
const REFRESH_MS = 60_000;
const LIST = {
  method: "GET",
  url: `/v1/machines?stale&filter=${encodeURIComponent('Role == "server"')}`,
  body: undefined,
  effect: "read",
  retryForMs: 0,
} as const;

export interface LoginConnection extends ReturnType<typeof connectionOf> {
  /** The address that gets the first request. For a login, finding it takes a request. */
  readonly findAddress: () => Promise<string>;
}

/** The login, if the options name no address and it is not paused, or if they name only addresses of its own. */
export function loginFor({ address, env = isNode() ? process.env : {} }: ClientOptions): Login | undefined {
  // A task may have the home directory of its agent's user, but must not act as that user.
  const files = isNode() && !env.NOMAD_ALLOC_ID ? loginFiles(env) : undefined;
  if (files === undefined) return undefined;
  const given = address ?? (env.NOMAD_ADDR || undefined);
  if (given === undefined)
    return process.getBuiltinModule("node:fs").existsSync(files.paused) ? undefined : readLogin(files.login);
  try {
    const login = readLogin(files.login);
    const own = login?.servers.map((it) => parseAddress(it.address)?.href);
    return [given].flat().every((it) => own?.includes(parseAddress(it)?.href)) ? login : undefined;
  } catch {
    // A damaged login must not stop the use of other agents.
    return undefined;
  }
}

export function connectionWith(login: Login | undefined, given: ClientOptions, own?: OwnOptions): LoginConnection {
  const options = login ? withCredentials(login, given) : given;
  if (login && given.address === undefined && !options.env?.NOMAD_ADDR) return following(login, options, own);
  const connection = connectionOf(options, own);
  return { ...connection, findAddress: async () => connection.address };
}

function withCredentials(login: Login, { env = process.env, tls = {}, ...options }: ClientOptions): ClientOptions {
  return {
    ...options,
    env,
    // Also an empty variable counts: a script that has failed to get its own token must not get a management token.
    token: options.token ?? env.NOMAD_TOKEN ?? login.token,
    // Variables that are left over from another installation must not decide who gets the token.
    tls: {
      ...tls,
      ca: tls.ca ?? (tls.caPath ? "" : login.ca),
      serverName: tls.serverName ?? "",
      skipVerify: tls.skipVerify ?? false,
    },
  };
}

/** Looks for the servers before the first request, and then in the background, at most once a minute. */
function following(login: Login, options: ClientOptions, own?: OwnOptions): LoginConnection {
  let { servers } = login;
  // A region that the client names stays within reach while the login's own is down.
  const regions = new Set([login.region, options.region ?? options.env?.NOMAD_REGION]);
  const usable = (): string[] => [...regions].flatMap((region) => addressesIn(servers, region));
  let addresses = usable();
  let current = connectionOf({ ...options, address: addresses }, own);
  let first: Promise<void> | undefined;
  let refreshedAt = Number.NEGATIVE_INFINITY;
  const ask: Ask = (address, signal) =>
    connectionOf({ ...options, address }, own).transport({ ...LIST, headers: tokenHeader(login.token), signal });
  async function refresh(timeoutMs: number): Promise<void> {
    refreshedAt = performance.now();
    const answer = await firstAnswer(usable(), ask, timeoutMs);
    if (answer === undefined) return;
    const rank = (address: string): number => Number(address !== answer.address);
    if (addressesIn(answer.servers, login.region).length > 0) servers = answer.servers;
    servers = servers.toSorted((a, b) => rank(a.address) - rank(b.address));
    saveServers(login, servers);
    const found = usable().sort((a, b) => rank(a) - rank(b));
    if (`${found}` !== `${addresses}`) current = connectionOf({ ...options, address: found }, own);
    addresses = found;
  }
  async function ready({ timeoutMs = LOOKUP_MS, signal }: HttpOptions = {}): Promise<typeof current> {
    if (first === undefined) {
      first = refresh(Math.min(timeoutMs, LOOKUP_MS)).catch((error: unknown) => {
        // A command has no timeout, so it would wait for minutes at each silent address.
        if (!own?.failsFast) return;
        first = undefined;
        throw error;
      });
    } else if (performance.now() - refreshedAt > REFRESH_MS) refresh(LOOKUP_MS).catch(() => undefined);
    await unlessAborted(first, signal);
    return current;
  }
  return {
    ...current,
    transport: async (it) => await (await ready(it)).transport(it),
    upgrade: (path) => current.upgrade(path),
    findAddress: async () => (await ready()).address,
  };
}

/** Other calls may wait for the same `work`, so it goes on. */
function unlessAborted(work: Promise<void>, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal?.reason);
    work.then(resolve, reject).finally(() => signal?.removeEventListener("abort", abort));
    signal?.throwIfAborted();
    signal?.addEventListener("abort", abort);
  });
}
