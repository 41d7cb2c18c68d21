// The page's API client and its token.
import { signal } from "@preact/signals";
import { ApiClient, ApiError, type Connection, connectionOf, type Transport, tokenHeader } from "@steppe/api-client";

const TOKEN = "steppe-token";

// Relative, because a proxy may serve both the page and the API from a subfolder.
const address = new URL("..", location.href).href;

/** Empty while the user is signed out. All tabs of the UI have the same one, and it is gone with the last of them. */
export const token = signal(sessionStorage.getItem(TOKEN) ?? "");
/** Whether the token dialog is open. */
export const isSigningIn = signal(false);
/** The dialog opens by itself only once: pages poll, and would bring it back after each Cancel. */
let hasAsked = false;

/** A message is the new token, or null from a new tab that asks for it. */
const tabs = new BroadcastChannel(`${TOKEN} ${address}`);
tabs.onmessage = ({ data }: MessageEvent<string | null>) => {
  if (data !== null) keepToken(data);
  else if (token.value !== "") tabs.postMessage(token.value);
};
if (token.value === "") tabs.postMessage(null);

/** An empty secret signs out. */
export function setToken(secret: string): void {
  keepToken(secret);
  tabs.postMessage(secret);
}

function keepToken(secret: string): void {
  if (secret === "") sessionStorage.removeItem(TOKEN);
  else sessionStorage.setItem(TOKEN, secret);
  isSigningIn.value = false;
  token.value = secret;
}

/** Whether the last request got no response from the agent that serves the page. What the page shows is then old. */
export const isAgentDown = signal(false);

// A browser queues requests for its few connections unseen, so their silence tells nothing about the agent.
const connection = connectionOf({ address, timeoutMs: Number.POSITIVE_INFINITY }, { failsFast: true });

const send: Transport = async (request) => {
  try {
    const response = await connection.transport({
      ...request,
      headers: { ...tokenHeader(token.value), ...request.headers },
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
  if (response.status === 403 && token.value === "" && !hasAsked) [hasAsked, isSigningIn.value] = [true, true];
  return response;
};

export const api = new ApiClient<Connection>({ ...connection, transport: sendOrAskForToken });

/** For reads that a page can do without: a refusal does not ask for a token. */
export const quietApi = api.with({ transport: send });

/** What stands for all regions. */
export const EVERYWHERE = "*";
