import type { IncomingMessage, RequestOptions } from "node:http";
import { isIP } from "node:net";
import { addAbortSignal } from "node:stream";
import { finished } from "node:stream/promises";
import { withoutCredentials } from "@steppe/model/text";
import { TEXT } from "../schema/field-types.ts";
import type { ClientContext } from "./context.ts";
import type { ProbeKind } from "./probe-kind.ts";

export const URL_PROBE: ProbeKind<{ readonly url: string }> = {
  property: "url",
  fields: { url: ["url", TEXT], from: ["from", TEXT] },
  parse: (url) => (/^\w+:\/\//.test(url) ? { url } : undefined),
  defaultName: ({ url }) => withoutCredentials(url),
  plan({ url, ...probe }) {
    if (!/^(https?|tcp):\/\//i.test(url) || !URL.canParse(url)) throw new Error("not a valid http, https or tcp URL");
    const { protocol, hostname, port } = new URL(url);
    if (protocol !== "tcp:" || port !== "") return { ...probe, url };
    if (!/^[\w.-]+$/.test(hostname) || isIP(hostname)) throw new Error("expected tcp://HOST:PORT or tcp://SERVICE");
    return { ...probe, service: hostname, protocol: "tcp" };
  },
  createClient({ url, from }, context) {
    // Only a cluster with its own network has addresses that this machine cannot reach.
    const isDirect = !context.target.network && !context.target.containers && /^http/i.test(url);
    return {
      attempt: (signal) => (isDirect ? getUrl(url, { signal, agent: false }) : reach(context, from, url, signal)),
    };
  },
};

/** As `getUrl`, over a connection that the cluster opens, so that it reaches tasks too. For `tcp:`, it only connects. */
export async function reach(
  { programs }: ClientContext,
  from: string | undefined,
  url: string,
  signal: AbortSignal,
): Promise<undefined> {
  const { protocol, hostname, port } = new URL(url);
  const [isSecure, host] = [protocol === "https:", hostname.replace(/^\[|\]$/g, "")];
  const defaultPort = isSecure ? 443 : 80;
  signal.throwIfAborted();
  const socket = await programs.connect(from, host, Number(port || defaultPort));
  // An abort before or after the request would otherwise be an unhandled error of the socket.
  socket.on("error", () => undefined);
  addAbortSignal(signal, socket);
  signal.throwIfAborted();
  if (protocol === "tcp:") return void socket.destroy();
  const secure = () =>
    process.getBuiltinModule("node:tls").connect({ socket, host, ...(!isIP(host) && { servername: host }) });
  await getUrl(url, { defaultPort, createConnection: isSecure ? secure : () => socket });
}

/** Passes on a complete 2xx response. Redirects are not followed. */
async function getUrl(url: string, options: RequestOptions): Promise<undefined> {
  const { get } = /^https:/i.test(url) ? process.getBuiltinModule("node:https") : process.getBuiltinModule("node:http");
  const response = await new Promise<IncomingMessage>((resolve, reject) =>
    get(url, options, resolve).on("error", reject),
  );
  await finished(response.resume());
  const { statusCode = 0 } = response;
  if (statusCode < 200 || statusCode > 299) throw new Error(`status ${statusCode}`);
}
