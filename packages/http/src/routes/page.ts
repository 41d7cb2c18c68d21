// Serves the web UI's static files, built from packages/ui. They need no token, because they are the same for every
// user. The data that the UI shows comes from the API, which checks tokens.
//
// `@fastify/static` would add over 25 ms to each start, even when bundled and cached, since fastify accepts no plugin
// after it has started. The UI would still need its own redirects and security headers. The cost is that there are no
// conditional or range requests.

import { readdir, readFile } from "node:fs/promises";
import { extname, join } from "node:path";
import { type HttpReply, Payload, textReply } from "@steppe/api";
import type { PageOptions } from "../options.ts";
import { json, type Route, type RouteRequest, redirect } from "../route.ts";

const TYPES: ReadonlyMap<string, string> = new Map([
  [".html", "text/html; charset=utf-8"],
  [".js", "text/javascript; charset=utf-8"],
  [".css", "text/css; charset=utf-8"],
  [".svg", "image/svg+xml"],
]);

/** Files in this directory have a content hash in their names, so browsers may cache them forever. */
const ASSETS = "assets/";

interface File {
  readonly type: string;
  readonly payload: Payload;
}

export function pageRoutes(page: PageOptions | undefined): readonly Route[] {
  if (page === undefined) return [];
  let reading: Promise<ReadonlyMap<string, File>> | undefined;
  const handle = async (request: RouteRequest) => {
    reading ??= readFiles(page.folder);
    const files = await reading.catch((error: unknown) => {
      // Do not cache the failure: the UI may be in the middle of a rebuild.
      reading = undefined;
      throw error;
    });
    return answer(request, page, files);
  };
  return [
    {
      route: "GET /ui",
      summary: "Redirect to the web UI",
      returns: { status: 307 },
      handle: () => redirect(307, "ui/"),
    },
    { route: "GET /ui/{id}", summary: "Read a file of the web UI", returns: { raw: ["text/html"] }, handle },
  ];
}

async function readFiles(folder: string): Promise<ReadonlyMap<string, File>> {
  const names = await readdir(folder, { recursive: true }).catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") return [];
    throw error;
  });
  const files = names.flatMap((name) => {
    const type = TYPES.get(extname(name));
    return type === undefined ? [] : [{ name, type }];
  });
  const read = async ({ name, type }: { name: string; type: string }) =>
    [name, { type, payload: new Payload(await readFile(join(folder, name), "utf8")) }] as const;
  return new Map(await Promise.all(files.map(read)));
}

function answer(request: RouteRequest, page: PageOptions, files: ReadonlyMap<string, File>): HttpReply {
  const name = request.id;
  if (files.size === 0) return textReply(404, "The web UI has not been built. In a checkout, run: npm run setup");
  if (name === "agent.json") return json(aboutAgent(request, page));
  const file = files.get(name === "" ? "index.html" : name);
  if (file === undefined) {
    return name.startsWith(ASSETS) ? textReply(404, "") : redirect(307, insidePage(request));
  }
  const headers = {
    "Cache-Control": name.startsWith(ASSETS) ? "public, max-age=31536000, immutable" : "no-cache",
    "X-Content-Type-Options": "nosniff",
    ...(file.type.startsWith("text/html") && {
      "Content-Security-Policy": policyOf(name, page),
      "Referrer-Policy": "no-referrer",
    }),
  };
  return { type: file.type, headers, body: file.payload };
}

/** Facts that the UI cannot get from the API, which requires a token and does not know the UI's settings. */
function aboutAgent({ deps }: RouteRequest, { controls, label }: PageOptions): object {
  return { Region: deps.region, Version: deps.controls.version, Controls: controls ?? null, Label: label ?? null };
}

/** Maps a Nomad UI path that other tools print, such as `/ui/jobs/web`, to this UI's route, `/ui/#/jobs/web`. */
function insidePage({ params, idSegments }: RouteRequest): string {
  const up = "../".repeat(idSegments.length - 1) || "./";
  const path = idSegments.map(encodeURIComponent).join("/");
  const query = new URLSearchParams(Object.entries(params).map(([key, value]) => [key, value ?? ""])).toString();
  return `${up}#/${path}${query === "" ? "" : `?${query}`}`;
}

/**
 * The Content-Security-Policy. Scripts and styles must come from the UI's own files. Only terminal.html allows inline
 * styles, because the terminal library injects them.
 */
function policyOf(name: string, { controls }: PageOptions): string {
  return [
    "default-src 'none'",
    "script-src 'self'",
    `style-src 'self'${name === "terminal.html" ? " 'unsafe-inline'" : ""}`,
    "img-src 'self' data:",
    `connect-src 'self'${controls === undefined ? "" : ` ${controls}`}`,
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
  ].join("; ");
}
