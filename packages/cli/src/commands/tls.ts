import { readFile, writeFile } from "node:fs/promises";
import { createAuthority, openAuthority } from "@steppe/runtime/certificates";
import { cannotRead } from "@steppe/runtime/unreadable";
import { command } from "../command.ts";
import { UsageError } from "../command-line.ts";
import { flag } from "../flag.ts";

const CA_DAYS = 1825;
const CERT_DAYS = 365;
/** Readable by the owner only. */
const KEY_MODE = 0o600;

export const createCa = command({
  usage: "tls ca create [options]",
  description: `Creates a certificate authority (CA) for mutual TLS. Writes DOMAIN-agent-ca.pem and
  DOMAIN-agent-ca-key.pem to the current directory, and never overwrites a file.

  Copy the certificate to every agent. Keep the key off the agents: anyone who has it can impersonate any agent.`,
  flags: {
    days: flag.number("N", "Validity in days. Default: 1825."),
    domain: flag.text(
      "NAME",
      'Domain in certificate and file names. Agents accept "steppe" and "nomad". Default: steppe.',
    ),
    "common-name": flag.text("NAME", 'Common name of the CA. Default: "DOMAIN agent authority".'),
  },
  maxNames: 0,
  async run({ flags }) {
    const { days = CA_DAYS, domain = "steppe", "common-name": commonName } = flags;
    const { cert, key } = await createAuthority(commonName ?? `${domain} agent authority`, days);
    await writePair(`${domain}-agent-ca`, cert, key);
    return 0;
  },
});

export const createCert = command({
  usage: "tls cert create -server|-client|-worker|-nats|-cli [options]",
  description: `Creates a certificate signed by the CA, for the tls or nats block of an agent's configuration. Writes
  REGION-ROLE-DOMAIN.pem and REGION-ROLE-DOMAIN-key.pem to the current directory, and never overwrites a file.`,
  flags: {
    server: flag.switch("Create a server certificate, named server.REGION.DOMAIN."),
    client: flag.switch("Create a node agent certificate, named client.REGION.DOMAIN."),
    worker: flag.switch(
      "Create a certificate that a scheduling worker presents to its region's NATS, named worker.REGION.DOMAIN.",
    ),
    nats: flag.switch("Create a certificate for a NATS node, named nats.REGION.DOMAIN."),
    cli: flag.switch("Create a client certificate for the CLI or another client of the HTTP API."),
    region: flag.text("NAME", "Region in the certificate's name. Default: global."),
    ca: flag.text("PATH", "CA certificate. Default: DOMAIN-agent-ca.pem."),
    key: flag.text("PATH", "Private key of the CA. Default: DOMAIN-agent-ca-key.pem."),
    days: flag.number("N", "Validity in days. Default: 365."),
    domain: flag.text(
      "NAME",
      'Domain in certificate and file names. Agents accept "steppe" and "nomad". Default: steppe.',
    ),
    "additional-dnsname": flag.list("NAME", "DNS name to include in addition to localhost; repeatable."),
    "additional-ipaddress": flag.list("IP", "IP address to include in addition to 127.0.0.1; repeatable."),
    out: flag.text("NAME", "Write NAME.pem and NAME-key.pem. Default: REGION-ROLE-DOMAIN."),
  },
  maxNames: 0,
  async run({ flags }) {
    const roles = (["server", "client", "worker", "nats", "cli"] as const).filter((role) => flags[role]);
    const [role] = roles;
    if (role === undefined || roles.length > 1)
      throw new UsageError("exactly one of -server, -client, -worker, -nats and -cli is required");
    const { region = "global", domain = "steppe", days = CERT_DAYS } = flags;
    const ca = flags.ca ?? `${domain}-agent-ca.pem`;
    const key = flags.key ?? `${domain}-agent-ca-key.pem`;
    const authority = await openAuthority(await readText(ca), await readText(key));
    // DNS names are case-insensitive, so the region is written in lower case.
    const name = `${role}.${region.toLowerCase()}.${domain}`;
    const signed = await authority.sign({
      commonName: name,
      dnsNames: [name, "localhost", ...flags["additional-dnsname"]],
      ipAddresses: ["127.0.0.1", ...flags["additional-ipaddress"]],
      days,
    });
    await writePair(flags.out ?? `${region}-${role}-${domain}`, signed.cert, signed.key);
    return 0;
  },
});

async function readText(file: string): Promise<string> {
  try {
    return await readFile(file, "utf8");
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== "ENOENT") throw cannotRead(file, cause);
    const advice = 'create a CA with "steppe tls ca create", or set -ca and -key';
    throw new Error(`cannot read ${file}: there is no such file; ${advice}`, { cause });
  }
}

async function writePair(name: string, cert: string, key: string): Promise<void> {
  await writeNew(`${name}-key.pem`, key, KEY_MODE);
  await writeNew(`${name}.pem`, cert, 0o644);
  process.stdout.write(`${name}.pem\n${name}-key.pem\n`);
}

async function writeNew(file: string, text: string, mode: number): Promise<void> {
  try {
    await writeFile(file, text, { mode, flag: "wx" });
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== "EEXIST") throw cause;
    throw new Error(`${file} already exists; move or delete it first`, { cause });
  }
}
