import { tokenHeader } from "@steppe/api-client";
import { apiCommand } from "../../api/connection.ts";
import { UsageError } from "../../command-line.ts";
import { flag } from "../../flag.ts";

export const api = apiCommand({
  usage: "operator api [options] PATH",
  description: `Sends a request to the HTTP API and prints the response, using the same address, token and TLS options
  as other commands. With -X PUT or -X POST, the request body is read from standard input.

  Exit codes: 0 success; 1 error, including an HTTP status of 400 or above.`,
  flags: {
    X: flag.text("METHOD", "HTTP method. Default: GET."),
    H: flag.texts("'NAME: VALUE'", "Request header; repeatable."),
    filter: flag.text("EXPRESSION", "Filter expression to add to the query."),
    verbose: flag.switch("Print the response status and headers on standard error."),
  },
  maxNames: 1,
  async run({ api: { connection }, flags, names: [path] }) {
    if (!path?.startsWith("/")) throw new UsageError("PATH is required and must start with /, such as /v1/jobs");
    const { pathname, searchParams: query } = new URL(`http://agent${path}`);
    const { region, namespace, stale, token, timeoutMs, transport } = connection;
    for (const [name, value] of Object.entries({ region, namespace, stale, filter: flags.filter })) {
      if (value && !query.has(name)) query.set(name, String(value));
    }
    const method = (flags.X ?? "GET").toUpperCase();
    const response = await transport({
      method,
      effect: method === "GET" ? "read" : "once",
      isStream: true,
      timeoutMs,
      url: query.size === 0 ? pathname : `${pathname}?${query}`,
      headers: { ...tokenHeader(token), ...Object.fromEntries(flags.H.map(headerOf)) },
      body: /^(PUT|POST)$/.test(method) && !process.stdin.isTTY ? process.stdin : undefined,
    });
    const headers = Object.entries(response.headers).map(([name, value]) => `< ${name}: ${value}\n`);
    if (flags.verbose) process.stderr.write(`< ${response.status}\n${headers.join("")}`);
    for await (const chunk of response.body) process.stdout.write(chunk);
    return response.status < 400 ? 0 : 1;
  },
});

function headerOf(text: string): [name: string, value: string] {
  const [, name, value = ""] = /^([\w-]+):\s*(.*)$/.exec(text) ?? [];
  if (name === undefined) throw new UsageError(`-H must have the form 'NAME: VALUE', got ${JSON.stringify(text)}`);
  return [name, value];
}
