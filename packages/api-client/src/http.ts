// The API's headers and bodies, whatever the route.
import type { HttpOptions, HttpResponse, Transport } from "./transports.ts";

export function tokenHeader(token: string | undefined): Record<string, string> {
  return token ? { "X-Nomad-Token": token } : {};
}

export function indexOf({ headers }: HttpResponse): number {
  return Number(headers["x-nomad-index"] ?? 0);
}

export function nextToken({ headers }: HttpResponse): string {
  return headers["x-nomad-nexttoken"]?.toString() ?? "";
}

export function missingRegions({ headers }: HttpResponse): string[] {
  return headers["steppe-missing-regions"]?.toString().split(", ") ?? [];
}

export function copiedRegions({ headers }: HttpResponse): string[] {
  return headers["steppe-copied-regions"]?.toString().split(", ") ?? [];
}

export function lastContactMs({ headers }: HttpResponse): number {
  return Number(headers["x-nomad-lastcontact"] ?? 0);
}

export async function readText(body: HttpResponse["body"]): Promise<string> {
  const decoder = new TextDecoder();
  let text = "";
  for await (const chunk of body) text += decoder.decode(chunk, { stream: true });
  return text + decoder.decode();
}

export async function* readLines(body: HttpResponse["body"]): AsyncGenerator<string> {
  const decoder = new TextDecoder();
  let rest = "";
  for await (const chunk of body) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split("\n");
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
  const encoded = typeof content === "string" ? content : JSON.stringify(content);
  const response = await transport({ ...options, method, url, body: encoded, timeoutMs });
  const { status, headers } = response;
  const text = await readText(response.body);
  const body: Body = text !== "" && headers["content-type"]?.startsWith("application/json") ? JSON.parse(text) : text;
  return { status, body, text, index: indexOf(response), headers };
}
