import { spawn } from "node:child_process";
import { once } from "node:events";
import { parseAddress } from "@steppe/api-client";
import { type Api, apiCommand } from "../api/connection.ts";
import { findById, findJob } from "../api/find.ts";
import { NotFoundError } from "../api/not-found.ts";
import { flag } from "../flag.ts";
import { print } from "../output/print.ts";

export const ui = apiCommand({
  usage: "ui [options] [JOB|ALLOC|NODE]",
  description: "Opens the web UI in a browser, optionally at the page of a job, an allocation or a node.",
  flags: { "show-url": flag.switch("Print the URL without opening a browser.") },
  maxNames: 1,
  async run({ api, flags, names: [name] }) {
    const { findAddress, region, login } = api.connection;
    const address = await findAddress();
    const query = region === "" ? "" : `?${new URLSearchParams({ region })}`;
    const page = name === undefined ? "" : `#/${await pageOf(api, name)}${query}`;
    const url = new URL(`ui/${page}`, parseAddress(address.replace(/\/?$/, "/"))).href;
    print(`URL for web UI: ${url}`);
    if (flags["show-url"]) return 0;
    if (login) process.stderr.write("The browser needs the CA certificate and the token that `steppe env` prints.\n");
    const opener = spawn(process.platform === "darwin" ? "open" : "xdg-open", [url], {
      stdio: "ignore",
      detached: true,
    });
    await once(opener, "spawn").catch(() =>
      process.stderr.write("Could not start a browser; open the URL manually.\n"),
    );
    return 0;
  },
});

async function pageOf(api: Api, name: string): Promise<string> {
  const lookups = [
    () => findJob(api, name).then(({ ID, Namespace }) => `jobs/${encodeURIComponent(`${ID}@${Namespace}`)}`),
    () => findById(api, "allocation", name).then(({ ID }) => `allocations/${ID}`),
    () => findById(api, "node", name).then(({ ID }) => `clients/${ID}`),
  ];
  for (const lookUp of /^[\da-f-]+$/.test(name) ? lookups : lookups.slice(0, 1)) {
    try {
      return await lookUp();
    } catch (error) {
      if (!(error instanceof NotFoundError)) throw error;
    }
  }
  throw new Error(`no job, allocation or node matches "${name}"`);
}
