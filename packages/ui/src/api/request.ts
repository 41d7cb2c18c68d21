// The page's API client and its token.
import { signal } from "@preact/signals";
import {
  ApiClient,
  ApiError,
  type Connection,
  connectionOf,
  readText,
  type Transport,
  tokenHeader,
} from "@steppe/api-client";

const TOKEN = "steppe-token";

/** Gone with the tab. What is loaded is loaded again when it changes. */
export const token = signal(sessionStorage.getItem(TOKEN) ?? "");
/** What was refused for want of a right; undefined while nothing is asked. */
export const refused = signal<string | undefined>(undefined);

export function useToken(secret: string): void {
  if (secret === "") sessionStorage.removeItem(TOKEN);
  else sessionStorage.setItem(TOKEN, secret);
  refused.value = undefined;
  token.value = secret;
}

/** Whether the last request got no response from the agent that serves the page. What the page shows is then old. */
export const isAgentDown = signal(false);

// Relative, because a proxy may serve both the page and the API from a subfolder.
const address = new URL("..", location.href).href;
// A browser queues requests for its few connections unseen, so their silence tells nothing about the agent.
const connection = connectionOf({ address, timeoutMs: Number.POSITIVE_INFINITY }, { failsFast: true });

const send: Transport = async (request) => {
  try {
    const response = await connection.transport({
      ...request,
      headers: { ...request.headers, ...tokenHeader(token.value) },
    });
    isAgentDown.value = false;
    return response;
  } catch (error) {
    if (!(error instanceof ApiError) || error.status !== 0) throw error;
    isAgentDown.value = true;
    throw new ApiError(0, `The agent at ${location.host} is unreachable.`);
  }
};

const sendOrAskForToken: Transport = async (request) => {
  const response = await send(request);
  if (response.status !== 403) return response;
  refused.value = await readText(response.body);
  throw new ApiError(403, refused.value);
};

export const api = new ApiClient<Connection>({ ...connection, transport: sendOrAskForToken });

/** For reads that a page can do without: a refusal does not ask for a token. */
export const quietApi = api.with({ transport: send });

/** What stands for all regions. */
export const EVERYWHERE = "*";
