import { ApiError, type Transport } from "@steppe/api-client";
import { type Api, apiCommand, connect } from "../../api/connection.ts";
import { type Flags, UsageError } from "../../command-line.ts";
import { flag, section } from "../../flag.ts";
import { print, styled } from "../../output/print.ts";
import { jobs } from "./jobs.ts";
import { type Finding, type Item, KINDS, type Kind } from "./kinds.ts";

const SOURCE_FLAGS = section("The Nomad to read", {
  from: flag.text("URL", "Its HTTP API."),
  "from-token": flag.text("SECRET", "Its ACL token; STEPPE_IMPORT_TOKEN. NOMAD_TOKEN is never sent to it."),
  "from-region": flag.text("NAME", "Default: the region of that agent."),
  "from-ca-cert": flag.text("PATH", "For https: the CA certificate."),
  "from-client-cert": flag.text("PATH", "For https: the client certificate."),
  "from-client-key": flag.text("PATH", "For https: its private key."),
  "from-tls-server-name": flag.text("NAME", "For https: the server name to verify."),
});

type Outcome = Finding["state"] | "written" | "failed";

export const importFromNomad = apiCommand({
  usage: "import -from URL [-apply] [options]",
  description: `Copies namespaces, node pools, ACL policies and roles, variables, and jobs with their sources from a running Nomad,
  which is only read. Without -apply it shows what would be copied, and what each job lacks here. It can be repeated.
  Exits with 1 if something failed, and with 2 if something that differs was kept.`,
  flags: {
    apply: flag.switch("Write. Imported jobs start here, and go on running in Nomad."),
    overwrite: flag.switch("With -apply: also replace what exists here and differs."),
    ...SOURCE_FLAGS,
  },
  maxNames: 0,
  async run({ api, flags }) {
    const source = connectSource(flags);
    await requireSteppe(api);
    // Fails at once, and only once, if there is no Nomad at that address.
    await source.call("GET /v1/status/leader");
    const outcomes: Outcome[] = [];
    for (const kind of [...KINDS, jobs]) outcomes.push(...(await importKind(kind, source, api, flags)));
    const counts = [...Map.groupBy(outcomes, (it) => it)].map(([name, { length }]) => `${length} ${name}`);
    print(`\n${counts.join(", ") || "Nothing to import"}. Tokens, auth methods and volumes are not imported.`);
    if (!flags.apply) print("Nothing was written; add -apply to import.");
    if (outcomes.includes("differs")) print("What differs is kept as it is here, unless you add -apply -overwrite.");
    return outcomes.includes("failed") ? 1 : outcomes.includes("differs") ? 2 : 0;
  },
});

/** Takes nothing from the environment that is meant for Steppe, and can only read. */
function connectSource(flags: Flags<typeof SOURCE_FLAGS>): Api {
  if (!flags.from) throw new UsageError("-from is needed");
  const given = {
    address: flags.from,
    token: flags["from-token"] ?? process.env.STEPPE_IMPORT_TOKEN,
    region: flags["from-region"],
    "ca-cert": flags["from-ca-cert"],
    "client-cert": flags["from-client-cert"],
    "client-key": flags["from-client-key"],
    "tls-server-name": flags["from-tls-server-name"],
  };
  const source = connect(given, {});
  const transport: Transport = (request) => {
    if (request.method !== "GET") throw new Error(`refused to send ${request.method} to the Nomad that is imported`);
    return source.connection.transport(request);
  };
  return source.with({ transport });
}

/** NOMAD_ADDR is likely to still name Nomad, which must not be written to. */
async function requireSteppe(api: Api): Promise<void> {
  await api.call("GET /v1/status/summary").catch((cause: unknown) => {
    if (!(cause instanceof ApiError && cause.status === 404)) throw cause;
    throw new Error(`${api.connection.address} is not Steppe; name the target with -address or NOMAD_ADDR`, { cause });
  });
}

interface Choices {
  readonly apply: boolean;
  readonly overwrite: boolean;
}

async function importKind(kind: Kind, source: Api, target: Api, choices: Choices): Promise<Outcome[]> {
  print(styled("bold", kind.title));
  let items: Item[] = [];
  try {
    items = await kind.list(source, target, target.connection.namespace || "*");
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    if (!isAclOff(error)) return [report("(all)", "failed", [`Nomad answered: ${error.message}`])];
  }
  if (items.length === 0) print("  (none)");
  const outcomes: Outcome[] = [];
  for (const item of items) outcomes.push(await importItem(item, choices));
  return outcomes;
}

async function importItem({ name, compare }: Item, { apply, overwrite }: Choices): Promise<Outcome> {
  try {
    const { state, notes = [], write } = await compare();
    if (!apply || !(state === "new" || (state === "differs" && overwrite))) return report(name, state, notes);
    await write?.();
    return report(name, "written", notes);
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    return isAclOff(error)
      ? report(name, "skipped", ["access control is off here"])
      : report(name, "failed", [error.message]);
  }
}

const isAclOff = ({ message }: ApiError): boolean => message.includes("ACL support disabled");

function report(name: string, outcome: Outcome, notes: readonly string[]): Outcome {
  print(`  ${outcome.padEnd(9)}  ${name}`);
  for (const line of notes.flatMap((it) => it.split("\n"))) if (line.trim() !== "") print(`${" ".repeat(15)}${line}`);
  return outcome;
}
