import { idleJob, registered } from "../jobs.ts";
import type { Row, Table } from "../row.ts";
import { JSON_BODY, READ_HEADERS, TEXT_BODY } from "../values.ts";

const refused: readonly [query: string, text: string][] = [
  ["index=x", "Invalid index"],
  ["index=-1", "Invalid index"],
  ["wait=5", "Invalid wait time"],
  ["wait=soon&index=x", "Invalid wait time"],
  ["stale=maybe", "Expect `true` or `false` for `stale` query string parameter"],
  ["per_page=many", "Expect a number for `per_page` query string parameter"],
];

const wrongMethods: readonly Row["request"][] = [
  "DELETE /v1/jobs",
  "PATCH /v1/jobs",
  "POST /v1/nodes",
  "PUT /v1/evaluations",
  "DELETE /v1/allocations",
  "POST /v1/job/$id/allocations",
  "GET /v1/job/$id/evaluate",
  "GET /v1/job/$id/plan",
  "DELETE /v1/regions",
  "PUT /v1/status/leader",
];

/** Read routes that are not about jobs. All of them validate the common query parameters first. */
const reads: readonly Row["request"][] = [
  "GET /v1/nodes",
  "GET /v1/node/$node",
  "GET /v1/node/$node/allocations",
  "GET /v1/node/pools",
  "GET /v1/node/pool/default",
  "GET /v1/node/pool/default/nodes",
  "GET /v1/node/pool/default/jobs",
  "GET /v1/namespaces",
  "GET /v1/namespace/default",
  "GET /v1/vars",
  "GET /v1/var/none",
  "GET /v1/operator/scheduler/configuration",
  "GET /v1/operator/autopilot/configuration",
  "GET /v1/operator/raft/configuration",
  "GET /v1/operator/snapshot",
  "GET /v1/event/stream",
];

const table: Table = {
  subject: "every route",
  rows: [
    { name: "an unknown path: 404 with an empty body", request: "GET /v1/nothing", expect: { status: 404, text: "" } },
    ...refused.map(
      ([query, text]): Row => ({
        name: `?${query}: 400`,
        request: `GET /v1/jobs?${query}`,
        expect: { status: 400, text, headers: TEXT_BODY },
      }),
    ),
    ...reads.flatMap((request) => [
      {
        name: `${request} with a non-boolean stale: 400`,
        request: `${request}?stale=maybe` as `GET /${string}`,
        expect: {
          status: 400,
          text: "Expect `true` or `false` for `stale` query string parameter",
          headers: TEXT_BODY,
        },
      },
      {
        name: `${request} of an unknown region: 500`,
        request: `${request}?region=nowhere` as `GET /${string}`,
        expect: { status: 500, text: "No path to region", headers: TEXT_BODY },
      },
    ]),
    ...wrongMethods.map(
      (request): Row => ({ name: `${request}: 405`, request, expect: { status: 405, text: "Invalid method" } }),
    ),
    {
      name: "an unknown region: 500",
      request: "GET /v1/jobs?region=nowhere",
      expect: { status: 500, text: "No path to region", headers: TEXT_BODY },
    },
    {
      name: "the server's own region may be given by name",
      request: "GET /v1/jobs?region=$region",
      expect: { headers: { ...JSON_BODY, ...READ_HEADERS } },
    },
    {
      name: "unknown query parameters are ignored",
      request: "GET /v1/regions?nothing=1&nothing=2",
      expect: { headers: JSON_BODY },
    },
    {
      name: "?pretty indents by four spaces, and ends with a newline",
      request: "GET /v1/status/peers?pretty",
      expect: { text: /^\[\n {4}"[^"]+"\n\]\n$/, headers: JSON_BODY },
    },
    {
      name: "HTML characters in a response are not escaped",
      given: [registered({ ...idleJob(), Meta: { a: "<b>&" } })],
      request: "GET /v1/job/$id",
      expect: { body: { Meta: { a: "<b>&" } } },
    },
    {
      name: "a response is compressed if gzip is accepted",
      request: { line: "GET /v1/jobs", headers: { "accept-encoding": "gzip" } },
      expect: { headers: { "content-encoding": "gzip", vary: /Accept-Encoding/ } },
    },
    {
      name: "a response is compressed if deflate is accepted",
      request: { line: "GET /v1/nodes", headers: { "accept-encoding": "deflate" } },
      expect: { headers: { "content-encoding": "deflate", vary: /Accept-Encoding/ } },
    },
    {
      name: "HEAD returns the headers of GET, and no body",
      request: "HEAD /v1/jobs",
      expect: { text: "", headers: { ...JSON_BODY, ...READ_HEADERS } },
      differs: true,
    },
    {
      name: "OPTIONS lists the allowed methods",
      request: "OPTIONS /v1/jobs",
      expect: { status: 204, text: "", headers: { allow: "GET, PUT, POST, HEAD, OPTIONS" } },
      differs: true,
    },
    {
      name: "a blocking query with an old index returns at once",
      given: [registered()],
      request: "GET /v1/job/$id?index=1&wait=10s",
      expect: { body: { ID: "$id" }, headers: READ_HEADERS },
    },
    {
      name: "a blocking query without a change returns 200 when its wait ends",
      given: [registered()],
      request: "GET /v1/job/$id/deployments?index=1000000&wait=10ms",
      expect: { headers: READ_HEADERS },
    },
  ],
};

export default table;
