// The web page: files that packages/ui was built to. They are the same for everybody, so they need no token; what they
// show comes from the API, which asks for one.
import { readdir, readFile } from "node:fs/promises";
import { extname, join } from "node:path";
import { Payload } from "@steppe/api";
import type { HttpExchange } from "./http-exchange.ts";
import type { PageOptions } from "./options.ts";
import { fixed, type Resource } from "./resource.ts";

const TYPES: ReadonlyMap<string, string> = new Map([
  [".html", "text/html; charset=utf-8"],
  [".js", "text/javascript; charset=utf-8"],
  [".css", "text/css; charset=utf-8"],
  [".svg", "image/svg+xml"],
]);

/** The build names these by what is in them. */
const ASSETS = "assets/";

interface File {
  readonly type: string;
  readonly payload: Payload;
}

export function pageResources(page: PageOptions | undefined): readonly Resource[] {
  if (page === undefined) return [];
  let reading: Promise<ReadonlyMap<string, File>> | undefined;
  const GET = async (exchange: HttpExchange, name: string) => {
    reading ??= readFiles(page.folder);
    const files = await reading.catch((error: unknown) => {
      // It may be built while the agent runs.
      reading = undefined;
      throw error;
    });
    return answer(exchange, page, files, name);
  };
  return [
    fixed("/ui", { GET: (exchange) => exchange.redirect(307, "ui/") }),
    { path: "/ui/", suffixes: [{ suffix: "", methods: { GET } }] },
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

function answer(
  exchange: HttpExchange,
  page: PageOptions,
  files: ReadonlyMap<string, File>,
  name: string,
): void | Promise<void> {
  if (files.size === 0) return exchange.text(404, "The web page was not built: npm run setup does that in a checkout.");
  if (name === "agent.json") return exchange.json(JSON.stringify(aboutAgent(exchange, page)));
  const file = files.get(name === "" ? "index.html" : name);
  if (file === undefined) {
    return name.startsWith(ASSETS) ? exchange.text(404, "") : exchange.redirect(307, insidePage(exchange, name));
  }
  exchange.header("Cache-Control", name.startsWith(ASSETS) ? "public, max-age=31536000, immutable" : "no-cache");
  exchange.header("X-Content-Type-Options", "nosniff");
  if (file.type.startsWith("text/html")) {
    exchange.header("Content-Security-Policy", policyOf(name, page));
    exchange.header("Referrer-Policy", "no-referrer");
  }
  return exchange.send(200, file.type, file.payload);
}

/** What the page cannot learn from the API: that asks for a token, and knows nothing of who shows it. */
function aboutAgent({ needs }: HttpExchange, { controls, label }: PageOptions): object {
  return { Region: needs.region, Version: needs.controls.version, Controls: controls ?? null, Label: label ?? null };
}

/** Other tools print Nomad's addresses, such as `/ui/jobs/web`: the page has the same ones behind a `#`. */
function insidePage({ params }: HttpExchange, name: string): string {
  const up = "../".repeat(name.split("/").length - 1) || "./";
  const path = name.split("/").map(encodeURIComponent).join("/");
  const query = new URLSearchParams(Object.entries(params).map(([key, value]) => [key, value ?? ""])).toString();
  return `${up}#/${path}${query === "" ? "" : `?${query}`}`;
}

/**
 * Scripts and styles are files of the page alone. The terminal's library writes its styles into the document, so that
 * page of its own allows them.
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
