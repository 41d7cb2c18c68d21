import type { IncomingMessage, RequestOptions } from "node:http";
import { finished } from "node:stream/promises";
import { TEXT } from "../schema/field-types.ts";
import type { ProbeKind } from "./probe-kind.ts";

export const URL_PROBE: ProbeKind<{ readonly url: string }> = {
  property: "url",
  fields: { url: ["url", TEXT] },
  parse: (url) => (/^\w+:\/\//.test(url) ? { url } : undefined),
  defaultName: ({ url }) => url,
  plan(probe) {
    if (!/^https?:\/\//i.test(probe.url) || !URL.canParse(probe.url)) throw new Error("not a valid http or https URL");
    return probe;
  },
  createClient: ({ url }) => ({ attempt: (signal) => getUrl(url, { signal, agent: false }) }),
};

/** Passes on a complete 2xx response. Redirects are not followed. */
export async function getUrl(url: string, options: RequestOptions): Promise<undefined> {
  const { get } = /^https:/i.test(url) ? process.getBuiltinModule("node:https") : process.getBuiltinModule("node:http");
  const response = await new Promise<IncomingMessage>((resolve, reject) =>
    get(url, options, resolve).on("error", reject),
  );
  await finished(response.resume());
  const { statusCode = 0 } = response;
  if (statusCode < 200 || statusCode > 299) throw new Error(`status ${statusCode}`);
}
