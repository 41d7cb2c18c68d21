import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { getCACertificates } from "node:tls";
import { shellQuote } from "@steppe/model/text";
import { cacheFolder } from "@steppe/runtime/user-folders";
import { answeringServer } from "../api/connection.ts";
import { requireLogin } from "../api/login.ts";
import { command } from "../command.ts";
import { flag } from "../flag.ts";
import { print } from "../output/print.ts";

/** Left over from another installation, these would break or skip the check of the server's certificate. */
const IN_THE_WAY = ["NOMAD_TLS_SERVER_NAME", "NOMAD_SKIP_VERIFY"];

export const env = command({
  usage: "env [options]",
  description: `Prints the login as shell variables for Nomad's CLI and curl, with the address of a server that answers. To set
  them: eval "$(steppe env)"`,
  flags: {
    region: flag.text("REGION", "Also set NOMAD_REGION, and use a server of that region if the login's own is down."),
  },
  maxNames: 0,
  async run({ flags: { region } }) {
    const login = requireLogin();
    const variables = [
      ["NOMAD_ADDR", await answeringServer(login, region)],
      ["NOMAD_CACERT", fileWith([login.ca])],
      ["NOMAD_TOKEN", login.token],
      ["CURL_CA_BUNDLE", fileWith([...trustedByCurl(), login.ca])],
    ] as const;
    for (const [name, value] of variables) print(`export ${name}=${shellQuote(value)}`);
    if (region) print(`export NOMAD_REGION=${shellQuote(region)}`);
    for (const name of IN_THE_WAY) if (Object.hasOwn(process.env, name)) print(`unset ${name}`);
    return 0;
  },
});

/** `CURL_CA_BUNDLE` replaces these, so without them curl would refuse every other site. */
function trustedByCurl(): readonly string[] {
  const file = process.env.CURL_CA_BUNDLE;
  if (file && existsSync(file))
    return readFileSync(file, "utf8").match(/-----BEGIN [A-Z ]+-----[^-]+-----END [A-Z ]+-----/g) ?? [];
  return [...getCACertificates("system"), ...(process.platform === "linux" ? [] : getCACertificates("bundled"))];
}

/** Named by its content, and in the cache, so that shells which have the path go on working after another login or a logout. */
function fileWith(certificates: readonly string[]): string {
  const content = [...new Set(certificates.map((it) => `${it.trim()}\n`))].join("");
  const folder = join(cacheFolder(), "ca");
  const file = join(folder, `${createHash("sha256").update(content).digest("hex").slice(0, 16)}.pem`);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  writeFileSync(`${file}.${process.pid}`, content, { mode: 0o600 });
  renameSync(`${file}.${process.pid}`, file);
  return file;
}
