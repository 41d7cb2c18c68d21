// The API's headers and bodies, whatever the route.
import type { ByteStream } from "../../gen/operations.ts";
import { stringify } from "./json.ts";
import type { HttpOptions, HttpResponse, Transport } from "./transport.ts";

export function tokenHeader(token: string | undefined): Record<string, string> {
  return token ? { "X-Nomad-Token": token } : {};
}

export function indexOf({ headers }: HttpResponse): number {
  return Number(headers["x-nomad-index"] ?? 0);
}

/** Agents send a header's text in UTF-8, and HTTP clients read it as Latin-1. */
function headerText(value: string | string[] | undefined): string {
  return new TextDecoder().decode(Uint8Array.from(value?.toString() ?? "", (it) => it.charCodeAt(0)));
}

export function nextToken({ headers }: HttpResponse): string {
  return headerText(headers["x-nomad-nexttoken"]);
}

/** Empty if the agent does not say, as Nomad does not. */
export function answeringRegion({ headers }: HttpResponse): string {
  return decodeURI(headers["steppe-region"]?.toString() ?? "");
}

export function missingRegions({ headers }: HttpResponse): string[] {
  return headerText(headers["steppe-missing-regions"]).split(", ").filter(Boolean);
}

export function copiedRegions({ headers }: HttpResponse): string[] {
  return headerText(headers["steppe-copied-regions"]).split(", ").filter(Boolean);
}

export function lastContactMs({ headers }: HttpResponse): number {
  return Number(headers["x-nomad-lastcontact"] ?? 0);
}

export async function readChunks(body: ByteStream): Promise<Uint8Array[]> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of body) chunks.push(chunk);
  return chunks;
}

export async function* bytesOf(chunks: readonly Uint8Array[]): ByteStream {
  yield* chunks;
}

export async function readText(body: ByteStream): Promise<string> {
  const decoder = new TextDecoder();
  let text = "";
  for await (const chunk of body) text += decoder.decode(chunk, { stream: true });
  return text + decoder.decode();
}

export async function* readLines(body: ByteStream): AsyncGenerator<string> {
  const decoder = new TextDecoder();
  let rest = "";
  for await (const chunk of body) {
    // Only the new text is searched, because a line can have megabytes.
    const lines = decoder.decode(chunk, { stream: true }).split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? "";
    yield* lines;
  }
  rest += decoder.decode();
  if (rest !== "") yield rest;
}

/** Sends to any URL, and resolves whatever the status. A string is sent as it is; a JSON response is parsed. */
export async function rawRequest<Body>(
  transport: Transport,
  method: string,
  url: string,
  content?: unknown,
  { timeoutMs = 30_000, ...options }: HttpOptions = {},
) {
  const encoded = typeof content === "string" ? content : stringify(content);
  const response = await transport({ ...options, method, url, body: encoded, timeoutMs });
  const { status, headers } = response;
  const text = await readText(response.body);
  const body: Body =
    text !== "" && headers["content-type"]?.toString().startsWith("application/json") ? JSON.parse(text) : text;
  return { status, body, text, index: indexOf(response), headers };
}
