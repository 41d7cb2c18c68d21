// Replicated variables: their status in each region, and the methods that regions call to replicate them.
import { variableName } from "@steppe/access";
import { variableStatusOf } from "@steppe/federation";
import { quote, SteppeError } from "@steppe/model";
import { type Variable, type VariableInspectResponse, VariableVersion } from "@steppe/proto";
import { namespaceOf, refuseIfCutOff } from "@steppe/server";
import { addsTo, isNewer, replicatesTo, variableKey } from "@steppe/state";
import { management } from "../access/rules.ts";
import type { WriteCall } from "../calls.ts";
import { one } from "../http/replies.ts";
import type { Methods } from "../method.ts";
import type { Region } from "../region.ts";
import { inspect } from "../variables/ask.ts";
import { checkPath, checkVariable } from "../variables/checks.ts";
import { cipherOf, isKeyMissing } from "../variables/cipher.ts";

/** Any capability permits reading a status: it shows no items, and writers need to see if their change arrived. */
const ANY_CAPABILITY = ["list", "read", "write", "destroy"];

export const variableReplication = {
  getVariableStatus: {
    kind: "read",
    summary: "Show which regions have the newest write or deletion of a variable",
    access: (access, { Query, Path }) =>
      access.require("variables", variableName(namespaceOf(Query), Path), ...ANY_CAPABILITY),
    merged: false,
    fromReplica: false,
    http: {
      route: "GET /v1/var-status/{id}",
      isSteppeOnly: true,
      name: "variables.status",
      id: "Path",
      missingId: "missing variable path",
      reply: one("Status", "variable not found", "VariableStatus"),
    },
    async handle({ Path }, call, here) {
      await call.catchUp();
      const { namespace: Namespace, view } = call;
      const stored = view.variables.get(Namespace, Path);
      const version = view.variables.version(Namespace, Path);
      if (stored?.Regions.length === 0 && !version?.Regions.includes(here.config.region)) {
        // The variable is not replicated, so ignore any tombstone that a replicated variable left at the same path.
        const { region } = here.config;
        const Version = VariableVersion.create({ Namespace, Path, Regions: [region] });
        return {
          Status: variableStatusOf(Version, [{ region, found: { ...(await foundAt(stored, here)), Version } }]),
        };
      }
      if (version === undefined) return { Status: undefined };
      const inspection = { Namespace, Path, AuthToken: call.query.AuthToken, Capability: "" };
      const regions = await Promise.all(version.Peers.map(({ Region }) => inspect(Region, inspection, here)));
      // Hide a region that an operator has removed, unless the variable still names it.
      const shown = regions.filter(
        ({ region, found }) => found || version.Regions.includes(region) || here.regions.knows(region),
      );
      return { Status: variableStatusOf(version, shown) };
    },
  },

  inspectVariable: {
    kind: "read",
    summary: "Report this region's version of a variable, for a write or a status in another region",
    access(access, { Query, Path, Capability }) {
      const anyOf = Capability === "" ? ANY_CAPABILITY : [Capability];
      return access.require("variables", variableName(namespaceOf(Query), Path), ...anyOf);
    },
    merged: false,
    fromReplica: false,
    http: false,
    async handle({ Path }, call, here) {
      await call.catchUp();
      return await foundAt({ Namespace: call.namespace, Path }, here);
    },
  },

  variableVersions: {
    kind: "read",
    summary: "List the versions of the variables that this region shares with another",
    access: management,
    merged: false,
    fromReplica: false,
    http: false,
    async handle({ Peer, Digest }, _, here) {
      refuseIfCutOff(here.replica.log);
      const shared = here.view.variables.versionsByPeer.get(Peer);
      const unreadable = unreadableReplicas(here);
      if (shared?.digest === Digest && unreadable.size === 0) return { Same: true, Versions: [] };
      return { Same: false, Versions: [...(shared ?? [])].flatMap(([key, it]) => (unreadable.has(key) ? [] : it)) };
    },
  },

  takeVariable: {
    kind: "write",
    summary: "Store a version of a variable that another region sends",
    access: management,
    queueable: false,
    authoritative: false,
    http: false,
    async handle({ Version, Variable: given }, call, here) {
      const { view, config, logger } = here;
      if (Version === undefined) throw new SteppeError("invalid", "version must be specified");
      const { Namespace, Path } = Version;
      checkPath(Path);
      const held = view.variables.version(Namespace, Path);
      const Repair = Version.ID === held?.ID && unreadableReplicas(here).has(variableKey(Namespace, Path));
      if (!Repair && !addsTo(Version, held)) return { Index: view.index };
      const stores = given !== undefined && replicatesTo(Version, config.region) && (Repair || isNewer(Version, held));
      const Variable = stores ? await sealedHere({ ...given, Namespace, Path }, call, here) : undefined;
      const wasOwn = () => view.variables.get(Namespace, Path)?.Regions.length === 0;
      const hadOwn = wasOwn();
      const { Index } = await call.write("MergeVariable", {
        Region: config.region,
        Version,
        Variable,
        Repair: Repair && stores,
      });
      if (hadOwn && !wasOwn()) {
        const about = { namespace: Namespace, path: Path, region: Version.Origin };
        logger.warn(about, "a replicated variable replaced this region's own variable");
      }
      return { Index };
    },
  },
} satisfies Partial<Methods<"federation">>;

async function foundAt(
  { Namespace, Path }: Pick<Variable, "Namespace" | "Path">,
  here: Region,
): Promise<VariableInspectResponse> {
  const { variables, namespaces, logVersion } = here.view;
  const [Version, stored] = [variables.version(Namespace, Path), variables.get(Namespace, Path)];
  const Unreadable =
    stored !== undefined &&
    (await cipherOf(here)
      .opened(stored)
      .then(() => false, isKeyMissing));
  const HasNamespace = namespaces.get(Namespace) !== undefined;
  return { Version, Exists: stored !== undefined, Unreadable, HasNamespace, LogVersion: logVersion };
}

/**
 * Replicated variables whose encryption key is lost. Empty while the keyring cannot encrypt, because copies from other
 * regions could not be stored to repair them.
 */
function unreadableReplicas({ keys, view }: Region): Set<string> {
  const status = keys?.monitor.status();
  const unreadable = status?.Writable ? status.UnreadableVariables : [];
  const replicas = unreadable.filter(({ Namespace, Path }) => view.variables.get(Namespace, Path)?.Regions.length);
  return new Set(replicas.map(({ Namespace, Path }) => variableKey(Namespace, Path)));
}

async function sealedHere(variable: Variable, call: WriteCall, here: Region): Promise<Variable> {
  checkVariable(variable);
  // The state machine rejects a missing namespace too, but the sending region retries until the namespace exists, and
  // each try would be a log entry.
  if (here.view.namespaces.get(variable.Namespace) === undefined)
    throw new SteppeError("refused", `nonexistent namespace ${quote(variable.Namespace)}`);
  const sealed = await cipherOf(here).sealed({ ...variable, Sealed: undefined }, call.signal);
  if (sealed.Sealed !== undefined || here.keys === undefined) return sealed;
  throw new SteppeError("refused", "the region's keyring is not initialized yet");
}
