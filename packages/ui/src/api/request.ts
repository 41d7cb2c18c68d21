// The page's API client and its token.
import { signal } from "@preact/signals";
import { ApiClient, ApiError, type Connection, connectionOf, type Transport, tokenHeader } from "@steppe/api-client";

const TOKEN = "steppe-token";

// Relative, because a proxy may serve both the page and the API from a subfolder.
const address = new URL("..", location.href).href;

/** Changes at each sign-out, so that a tab that was elsewhere then, and missed the message, signs out when it is back. */
const SIGN_OUT = `steppe-sign-out ${address}`;
const lastSignOut = (storage: Storage) => storage.getItem(SIGN_OUT) ?? "";
if (sessionStorage.getItem(TOKEN) && lastSignOut(sessionStorage) !== lastSignOut(localStorage)) sessionStorage.clear();

/** Empty while the user is signed out. All tabs of the UI have the same one, and it is gone with the last of them. */
export const token = signal(sessionStorage.getItem(TOKEN) ?? "");
/** Whether the token dialog is open. */
export const isSigningIn = signal(false);
/** The dialog opens by itself only once: pages poll, and would bring it back after each Cancel. */
let hasAsked = false;

type Message = { readonly kind: "ask" } | { readonly kind: "answer" | "change"; readonly secret: string };

const tabs = new BroadcastChannel(`${TOKEN} ${address}`);
const tell = (message: Message) => tabs.postMessage(message);
tabs.onmessage = ({ data }: MessageEvent<Message>) => {
  if (data.kind === "ask") {
    if (token.value !== "") tell({ kind: "answer", secret: token.value });
  } else if (data.kind === "change" || token.value === "") keepToken(data.secret);
};
if (token.value === "") tell({ kind: "ask" });

/** An empty secret signs out. */
export function setToken(secret: string): void {
  if (secret === "") localStorage.setItem(SIGN_OUT, String(Date.now()));
  keepToken(secret);
  tell({ kind: "change", secret });
}

function keepToken(secret: string): void {
  if (secret === "") sessionStorage.removeItem(TOKEN);
  else sessionStorage.setItem(TOKEN, secret);
  sessionStorage.setItem(SIGN_OUT, lastSignOut(localStorage));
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
    throw new ApiError(0, `The agent at ${location.host} is unreachable.`, { code: error.code });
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
