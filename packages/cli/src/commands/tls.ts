import { readFile, writeFile } from "node:fs/promises";
import { createAuthority, openAuthority } from "@steppe/certificates";
import { command, commandGroup } from "../command.ts";
import { UsageError } from "../command-line.ts";
import { flag } from "../flag.ts";

const CA_DAYS = 1825;
const CERT_DAYS = 365;
/** Readable by the owner only. */
const KEY_MODE = 0o600;

const createCa = command({
  usage: "tls ca create [options]",
  description: `Writes DOMAIN-agent-ca.pem, which every agent gets, and DOMAIN-agent-ca-key.pem,
    which none gets: whoever has it can be anybody.`,
  flags: {
    days: flag.number("N", "How long it is valid; 1825 unless set."),
    domain: flag.text("NAME", '"steppe" unless set. Agents accept certificates of "steppe" and "nomad".'),
    "common-name": flag.text("NAME", "Name of the authority."),
  },
  maxNames: 0,
  async run({ flags }) {
    const { days = CA_DAYS, domain = "steppe", "common-name": commonName } = flags;
    const { cert, key } = await createAuthority(commonName ?? `${domain} agent authority`, days);
    await writePair(`${domain}-agent-ca`, cert, key);
    return 0;
  },
});

const createCert = command({
  usage: "tls cert create -server|-client|-worker|-nats|-cli [options]",
  description: "Writes REGION-ROLE-DOMAIN.pem and REGION-ROLE-DOMAIN-key.pem.",
  flags: {
    server: flag.switch("For a server: server.REGION.DOMAIN."),
    client: flag.switch("For a node agent: client.REGION.DOMAIN."),
    worker: flag.switch("For a scheduling worker, which shows it to its region's NATS: worker.REGION.DOMAIN."),
    nats: flag.switch("For a node of a region's NATS: nats.REGION.DOMAIN."),
    cli: flag.switch("For a person or a script that calls the HTTP API where it asks for certificates."),
    region: flag.text("NAME", '"global" unless set.'),
    ca: flag.text("PATH", `The authority's certificate; that of "ca create" unless set.`),
    key: flag.text("PATH", `The authority's key; that of "ca create" unless set.`),
    days: flag.number("N", "365 unless set."),
    domain: flag.text("NAME", "As above."),
    "additional-dnsname": flag.list(
      "NAME",
      "Under which clients of the HTTP API reach it, beside localhost; repeatable.",
    ),
    "additional-ipaddress": flag.list("IP", "The same, beside 127.0.0.1."),
    out: flag.text("NAME", "Write NAME.pem and NAME-key.pem."),
  },
  maxNames: 0,
  async run({ flags }) {
    const roles = (["server", "client", "worker", "nats", "cli"] as const).filter((role) => flags[role]);
    const [role] = roles;
    if (role === undefined || roles.length > 1)
      throw new UsageError("say one of -server, -client, -worker, -nats and -cli");
    const { region = "global", domain = "steppe", days = CERT_DAYS } = flags;
    const ca = flags.ca ?? `${domain}-agent-ca.pem`;
    const key = flags.key ?? `${domain}-agent-ca-key.pem`;
    const authority = await openAuthority(await readText(ca), await readText(key));
    // DNS names are without case, as are the regions in them.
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

export const tls = commandGroup(
  `Makes a certificate authority, and certificates signed by it, for the tls and nats blocks of an
  agent's configuration. Files are written into the current folder; none that exists is overwritten.`,
  { "ca create": createCa, "cert create": createCert },
);

async function readText(file: string): Promise<string> {
  try {
    return await readFile(file, "utf8");
  } catch (cause) {
    throw new Error(
      `${file} cannot be read (${(cause as NodeJS.ErrnoException).code}); "steppe tls ca create" makes it`,
      {
        cause,
      },
    );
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
    throw new Error(`${file} exists; it is not overwritten`, { cause });
  }
}
