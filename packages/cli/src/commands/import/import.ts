import { ApiError, type Transport } from "@steppe/api-client";
import { type Api, apiCommand, connect } from "../../api/connection.ts";
import { type Flags, UsageError } from "../../command-line.ts";
import { flag, section } from "../../flag.ts";
import { print, styled } from "../../output/print.ts";
import { jobs } from "./jobs.ts";
import { type Finding, type Item, KINDS, type Kind } from "./kinds.ts";

const SOURCE_FLAGS = section("Source options", {
  from: flag.text("URL", "Address of Nomad's HTTP API. Required."),
  "from-token": flag.text(
    "SECRET",
    "ACL token for Nomad. NOMAD_TOKEN is never sent to Nomad. Default: STEPPE_IMPORT_TOKEN.",
  ),
  "from-region": flag.text("NAME", "Nomad region to import from. Default: the region of the agent at -from."),
  "from-ca-cert": flag.text("PATH", "CA certificate that verifies Nomad's agent."),
  "from-client-cert": flag.text("PATH", "Client certificate for mutual TLS with Nomad."),
  "from-client-key": flag.text("PATH", "Private key of the client certificate."),
  "from-tls-server-name": flag.text("NAME", "Server name to expect in the certificate of Nomad's agent."),
});

const PARTIAL_VIEW =
  "Warning: Nomad lists only what the token may see, so objects may be missing above. Pass a management token with -from-token or STEPPE_IMPORT_TOKEN.";

type Outcome = Finding["state"] | "written" | "partial" | "failed";

export const importFromNomad = apiCommand({
  usage: "import -from URL [-apply] [options]",
  description: `Imports namespaces, node pools, ACL policies and roles, variables, and jobs with their job files from
  a running Nomad cluster. Nomad is only read. Without -apply, this is a dry run that shows what would be imported and
  whether each job can run on Steppe. It is safe to run the import again.

  Not imported: volumes, ACL tokens, auth methods, binding rules, variable locks, older job versions, stopped jobs,
  finished batch jobs, and the children of periodic and parameterized jobs. -namespace limits the namespaces, variables
  and jobs. The dry run plans each job alone, so all of them together may need more capacity.

  The constraints and default identities that Nomad added to a job are removed. A Vault identity stays: give Steppe's
  servers the same default_identity, or the job's own file counts as a change.

  Exit codes: 0 success; 1 an object failed to import; 2 an object differs in Steppe and was not overwritten; 3 the
  import is incomplete, because the token may not see everything or Steppe cannot store a field.`,
  flags: {
    apply: flag.switch("Perform the import. Imported jobs start on Steppe, and keep running on Nomad."),
    overwrite: flag.switch("With -apply, also replace objects that already exist in Steppe and differ."),
    ...SOURCE_FLAGS,
  },
  maxNames: 0,
  async run({ api, flags }) {
    const source = connectSource(flags);
    await requireSteppe(api);
    // Fail early with a single error if Nomad is not reachable at that address.
    await source.call("GET /v1/status/leader");
    const isAllVisible = await seesEverything(source);
    const outcomes: Outcome[] = [];
    for (const kind of [...KINDS, jobs]) outcomes.push(...(await importKind(kind, source, api, flags)));
    const counts = [...Map.groupBy(outcomes, (it) => it)].map(([name, { length }]) => `${length} ${name}`);
    print(`\n${counts.join(", ") || "Nothing to import"}. Tokens, auth methods and volumes are not imported.`);
    if (!flags.apply) print("Nothing was written; add -apply to import.");
    if (outcomes.includes("differs"))
      print("Objects that differ were left unchanged; add -apply -overwrite to replace them.");
    if (!isAllVisible) print(styled("bold", PARTIAL_VIEW));
    if (outcomes.includes("failed")) return 1;
    if (outcomes.includes("differs")) return 2;
    return isAllVisible && !outcomes.includes("partial") ? 0 : 3;
  },
});

/** A read-only client for Nomad. It ignores the NOMAD_* environment variables, which are meant for Steppe. */
function connectSource(flags: Flags<typeof SOURCE_FLAGS>): Api {
  if (!flags.from) throw new UsageError("-from is required");
  const given = {
    address: flags.from,
    token: flags["from-token"] ?? process.env.STEPPE_IMPORT_TOKEN,
    region: flags["from-region"],
    "ca-cert": flags["from-ca-cert"],
    "client-cert": flags["from-client-cert"],
    "client-key": flags["from-client-key"],
    "tls-server-name": flags["from-tls-server-name"],
  };
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("NOMAD_")));
  const source = connect(given, env, "Set -from to the address of a Nomad agent that runs.");
  const transport: Transport = (request) => {
    if (request.method !== "GET")
      throw new Error(`refused to send ${request.method} to Nomad: an import only reads its source`);
    return source.connection.transport(request);
  };
  return source.with({ transport });
}

/** Whether the token can see every object. Nomad silently filters its lists by the token's policies. */
async function seesEverything(source: Api): Promise<boolean> {
  try {
    const { Type, AccessorID } = await source.call("GET /v1/acl/token/self");
    return Type === "management" || AccessorID === "acls-disabled";
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    return isAclOff(error);
  }
}

/**
 * Checks that the import's target is Steppe: NOMAD_ADDR is likely to still name Nomad, which must not be written to.
 */
async function requireSteppe(api: Api): Promise<void> {
  await api.call("GET /v1/status/summary").catch((cause: unknown) => {
    if (!(cause instanceof ApiError && cause.status === 404)) throw cause;
    throw new Error(`${api.connection.address} is not a Steppe agent; set the target with -address or NOMAD_ADDR`, {
      cause,
    });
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
    const { state, notes = [], dropped = [], write } = await compare();
    const writes = apply && (state === "new" || (state === "differs" && overwrite));
    if (writes) await write?.();
    const outcome = writes ? "written" : state;
    if (dropped.length === 0 || outcome === "differs") return report(name, outcome, [...notes, ...dropped]);
    return report(name, "partial", [...notes, ...dropped, `the rest is ${outcome}`]);
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    return isAclOff(error)
      ? report(name, "skipped", ["ACLs are disabled in Steppe"])
      : report(name, "failed", [error.message]);
  }
}

const isAclOff = ({ message }: ApiError): boolean => message.includes("ACL support disabled");

function report(name: string, outcome: Outcome, notes: readonly string[]): Outcome {
  print(`  ${outcome.padEnd(9)}  ${name}`);
  for (const line of notes.flatMap((it) => it.split("\n"))) if (line.trim() !== "") print(`${" ".repeat(15)}${line}`);
  return outcome;
}
