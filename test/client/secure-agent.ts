// One agent of Steppe or Nomad, both server and node, with ACLs and mutual TLS.
import { mkdtempSync, realpathSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Client } from "@steppe/api-client";
import { freePort } from "@steppe/log/internal";
import { createAuthority } from "@steppe/runtime/certificates";
import { eventually, until } from "@steppe/runtime/internal";
import { needNomad, nodeAgentBlocks, nomadFrom, removeFolder, steppeFrom } from "../nomad-parity/systems.ts";

/** Not `global`, which Nomad gives to a job that names no region. */
export const REGION = "east";

export interface SecureAgent {
  /** The `NOMAD_*` variables that reach it with a management token. */
  readonly env: Readonly<Record<string, string>> & { readonly NOMAD_ADDR: string; readonly NOMAD_TOKEN: string };
  close(): Promise<void>;
}

export async function startSecureAgent(system: "Steppe" | "Nomad"): Promise<SecureAgent> {
  if (system === "Nomad") needNomad();
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "steppe-client-")));
  const write = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  const authority = await createAuthority("authority", 1);
  // Without an IP address, so that a client needs the server's name.
  const dnsNames = [`server.${REGION}.nomad`, `client.${REGION}.nomad`];
  const signed = await authority.sign({ commonName: "agent", dnsNames, ipAddresses: [], days: 1 });
  const [ca, cert, key] = [write("ca.pem", authority.cert), write("a.pem", signed.cert), write("a.key", signed.key)];
  const [http, rpc, serf] = [await freePort(), await freePort(), await freePort()];
  const file = write(
    "agent.hcl",
    `data_dir = "${folder}/data"
    region = "${REGION}"
    bind_addr = "127.0.0.1"
    ports {
      http = ${http}
      rpc = ${rpc}
      serf = ${serf}
    }
    server {
      enabled = true
      bootstrap_expect = 1
      heartbeat_grace = "1h"
    }
    acl { enabled = true }
    tls {
      http = true
      rpc = true
      verify_https_client = true
      ca_file = "${ca}"
      cert_file = "${cert}"
      key_file = "${key}"
    }
    ${nodeAgentBlocks(rpc)}`,
  );
  const agent = system === "Nomad" ? nomadFrom(file) : await steppeFrom(file);
  const close = () => agent.kill().then(() => removeFolder(folder));
  try {
    await agent.line(({ msg }) => msg.includes("agent started"));
    const env = {
      NOMAD_ADDR: `https://127.0.0.1:${http}`,
      NOMAD_CACERT: ca,
      NOMAD_CLIENT_CERT: cert,
      NOMAD_CLIENT_KEY: key,
      NOMAD_TLS_SERVER_NAME: `server.${REGION}.nomad`,
    };
    const anonymous = new Client({ env });
    const { SecretID: token } = await eventually("ACLs are bootstrapped", () => anonymous.acl.bootstrap());
    await until("the node is ready", async () =>
      (await anonymous.nodes.list({ token })).some((it) => it.Status === "ready" && it.Drivers?.raw_exec?.Healthy),
    );
    return { env: { ...env, NOMAD_TOKEN: token }, close };
  } catch (error) {
    await close();
    throw error;
  }
}
