import { denied, type Scope } from "@steppe/access";
import type { RegionResponse } from "@steppe/federation";
import { compareText, fromJson, own, quote, SteppeError, setOwn, toJson } from "@steppe/model";
import type { SearchRequest } from "@steppe/proto";
import { inSlices, namespaceOf } from "@steppe/server";
import type { TableName } from "@steppe/state";
import { type AccessRule, requireIn } from "../access/rules.ts";
import type { Binding } from "../http/binding.ts";
import { stringField } from "../http/body.ts";
import { META_FIELDS, metaFields } from "../http/meta.ts";
import { returning } from "../http/replies.ts";
import { orNull, type Shape, STRINGS } from "../http/shape.ts";
import { readOptions, requiredBody } from "../http/target.ts";
import {
  byCloseness,
  CONTEXTS,
  FUZZY_CONTEXTS,
  fuzzySearch,
  indexingNames,
  MATCHES_MAX,
  prefixSearch,
  TABLE_OF,
  visibleTo,
} from "../lists/matches.ts";
import type { ApiResponse } from "../messages.ts";
import type { Methods } from "../method.ts";

/** A shorter search text would match nearly everything. */
const FUZZY_LENGTH_MIN = 2;

/** The permission required to search a single context. A search of all contexts skips the denied contexts instead. */
const SEARCHED: Readonly<Record<string, readonly [Scope, ...string[]]>> = {
  jobs: ["namespace", "read-job"],
  allocs: ["namespace", "read-job"],
  evals: ["namespace", "read-job"],
  deployment: ["namespace", "read-job"],
  scaling_policy: ["namespace", "read-job"],
  volumes: ["namespace", "csi-list-volume", "csi-read-volume", "list-jobs", "read-job"],
  host_volumes: ["namespace", "host-volume-read"],
  nodes: ["node", "read"],
  node_pools: ["node_pool"],
  vars: ["variables"],
  plugins: ["plugin", "list"],
};

const maySearch: AccessRule<SearchRequest> = (access, request) => {
  const { Query, Context: context } = request;
  const namespace = namespaceOf(Query);
  const wanted = own(SEARCHED, context);
  if (wanted !== undefined) {
    const [scope, ...anyOf] = wanted;
    if (scope === "namespace") return requireIn(access, namespace, anyOf);
    if (!access.allowsSomewhere(scope, ...anyOf)) throw denied(`missing rights to search ${context}`);
  }
  if (namespace === "*") return;
  const isHidden =
    (context === "vars" && !access.knowsVariablesIn(namespace)) ||
    (context === "namespaces" && !access.knows("namespace", namespace));
  if (isHidden) throw denied(`missing rights to search ${context} in namespace "${namespace}"`);
};

export const search: Methods<"search"> = {
  prefix: {
    kind: "read",
    summary: "Search for IDs by prefix",
    access: maySearch,
    merged: (responses) => bestOf(responses, compareText),
    fromReplica: true,
    http: binding("PUT|POST /v1/search", "Prefix", "SearchResponse", "string"),
    handle({ Query, Text, Context }, call) {
      const contexts = contextsOf(Context, CONTEXTS);
      return call.readTables(tablesOf(contexts), (view) => prefixSearch(view, visibleTo(Query, call), Text, contexts));
    },
  },

  fuzzy: {
    kind: "read",
    summary: "Search for names that contain a string (fuzzy search)",
    access: maySearch,
    merged: (responses, { Text }) => bestOf(responses, byCloseness(Text)),
    fromReplica: true,
    http: binding("PUT|POST /v1/search/fuzzy", "Text", "FuzzySearchResponse", "FuzzyMatch"),
    async handle({ Query, Text, Context }, call) {
      if (Text.length < FUZZY_LENGTH_MIN) {
        const problem = `must be at least ${FUZZY_LENGTH_MIN} characters, got ${Text.length}`;
        throw new SteppeError("refused", `fuzzy search query ${problem}`);
      }
      const contexts = contextsOf(Context, FUZZY_CONTEXTS);
      await inSlices(indexingNames(call.view, contexts), call.clock);
      return await call.readTables(tablesOf(contexts), (view) =>
        fuzzySearch(view, visibleTo(Query, call), Text, contexts),
      );
    },
  },
};

function contextsOf<C extends string>(asked: string, known: readonly C[]): readonly C[] {
  if (asked === "" || asked === "all") return known;
  const found = known.find((context) => context === asked);
  if (found === undefined)
    throw new SteppeError(
      "invalid",
      `${quote(asked)} is not a search context; expected one of all, ${known.join(", ")}`,
    );
  return [found];
}

function tablesOf(contexts: readonly string[]): TableName[] {
  return [...new Set(contexts.flatMap((context) => own(TABLE_OF, context) ?? []))];
}

/** `textField` names the body field with the search text. The body may also set region, namespace and token. */
function binding(
  route: string,
  textField: string,
  response: string,
  match: Shape,
): Binding<SearchRequest, ApiResponse> {
  const found = {
    Matches: [{ map: orNull({ list: match }) }],
    Truncations: [{ map: "bool" }],
    "Regions?": [{ map: STRINGS }],
    ...META_FIELDS,
  } as const;
  return {
    route,
    body: { only: ["Context"], fields: { [textField]: ["string", "The text to search for."] }, needs: [textField] },
    async request(http) {
      const [message, fields] = ["SearchRequest", await requiredBody(http)];
      const { Context } = fromJson<SearchRequest>(message, fields);
      return { Query: readOptions(http, { message, fields }), Text: stringField(message, fields, textField), Context };
    },
    reply: returning({ name: response, of: response, fields: found }, ({ Meta, ...result }) => {
      // In search responses, Nomad returns an empty map as `{}`, not as null.
      const { Matches, Truncations, Regions } = JSON.parse(toJson(response, result));
      const ofAll = Meta?.Regions && { Regions: Regions ?? {} };
      const body = JSON.stringify({ Matches: Matches ?? {}, Truncations: Truncations ?? {}, ...ofAll });
      return `${body.slice(0, -1)},${metaFields(Meta)}}`;
    }),
  };
}

type Listed<T> = Record<string, { Values: T[] }>;

interface Found<T> {
  readonly Matches: Listed<T>;
  readonly Truncations: Record<string, boolean>;
}

/** Merges the regions' results, keeping the best `MATCHES_MAX` matches of each context. */
function bestOf<T>(responses: readonly RegionResponse<Found<T>>[], compare: (a: T, b: T) => number) {
  const Matches: Listed<T> = {};
  const Regions: Listed<string> = {};
  const Truncations: Record<string, boolean> = {};
  const contexts = new Set(responses.flatMap(({ response }) => Object.keys(response.Truncations)));
  for (const context of contexts) {
    const found = responses.flatMap(({ region, response }) =>
      (own(response.Matches, context)?.Values ?? []).map((match) => ({ region, match })),
    );
    found.sort((a, b) => compare(a.match, b.match));
    const isCut = responses.some(({ response }) => own(response.Truncations, context) === true);
    setOwn(Truncations, context, isCut || found.length > MATCHES_MAX);
    if (found.length === 0) continue;
    const shown = found.slice(0, MATCHES_MAX);
    setOwn(Matches, context, { Values: shown.map(({ match }) => match) });
    setOwn(Regions, context, { Values: shown.map(({ region }) => region) });
  }
  return { Matches, Regions, Truncations };
}
