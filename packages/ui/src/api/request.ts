// The page's API client and its token.
import { signal } from "@preact/signals";
import {
  ApiClient,
  ApiError,
  type Connection,
  fetchTransport,
  readText,
  type Transport,
  tokenHeader,
  waitingOutOverload,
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

const send: Transport = waitingOutOverload(async (request) => {
  try {
    const response = await fetchTransport({ ...request, headers: { ...request.headers, ...tokenHeader(token.value) } });
    isAgentDown.value = false;
    return response;
  } catch (error) {
    if (request.signal?.aborted) throw error;
    isAgentDown.value = true;
    throw new ApiError(0, `The agent at ${location.host} is unreachable.`);
  }
});

const sendOrAskForToken: Transport = async (request) => {
  const response = await send(request);
  if (response.status !== 403) return response;
  refused.value = await readText(response.body);
  throw new ApiError(403, refused.value);
};

// Relative, because a proxy may serve both the page and the API from a subfolder.
export const api = new ApiClient({ transport: sendOrAskForToken, baseUrl: ".." });

/** For reads that a page can do without: a refusal does not ask for a token. */
export const quietApi = new ApiClient<Connection>({ ...api.connection, transport: send });

/** What stands for all regions. */
export const EVERYWHERE = "*";
