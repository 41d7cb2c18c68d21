import { denied, type Scope } from "@steppe/access";
import { eventsOfAllRegions } from "@steppe/federation";
import { own, quote, SteppeError, setOwn } from "@steppe/model";
import { type Event, type EventBatch, type EventStreamRequest, type EventTopic, QueryOptions } from "@steppe/proto";
import { namespaceOf } from "@steppe/server";
import { type AccessRule, management } from "../access/rules.ts";
import { CHUNK_LENGTH, type HttpRequest } from "../http/exchange.ts";
import { parseBool } from "../http/params.ts";
import { STRINGS } from "../http/shape.ts";
import { readOptions, targetOf } from "../http/target.ts";
import type { Methods } from "../method.ts";
import { EVENT_LINE } from "./event-shapes.ts";

/** The permission that each topic requires. Other topics, except `Variable`, require a management token. */
const TOPICS: Readonly<Record<string, readonly [Scope, ...string[]]>> = {
  Job: ["namespace", "read-job"],
  Evaluation: ["namespace", "read-job"],
  Allocation: ["namespace", "read-job"],
  Deployment: ["namespace", "read-job"],
  Service: ["namespace", "read-job"],
  Failover: ["namespace", "read-job"],
  Region: ["operator", "read"],
  Node: ["node", "read"],
  Operator: ["operator", "read"],
};

/** The namespaces at a stream's first check. A later one must not end it: its events are filtered like all others. */
const namespacesAtOpen = new WeakMap<EventStreamRequest, string[]>();

const mayFollow: AccessRule<EventStreamRequest> = (access, request, view) => {
  const { Query, Topics } = request;
  if (Topics.length === 0) return management(access, undefined, view);
  const asked = namespaceOf(Query);
  const namespaces = namespacesAtOpen.get(request) ?? (asked === "*" ? [...view.namespaces.byName.keys()] : [asked]);
  namespacesAtOpen.set(request, namespaces);
  for (const { Name } of Topics) {
    const needed = own(TOPICS, Name);
    if (Name === "Variable") {
      if (!access.allowsSomewhere("variables")) throw denied("missing rights on any variable");
    } else if (needed === undefined) management(access, undefined, view);
    else {
      const [scope, ...anyOf] = needed;
      for (const name of scope === "namespace" ? namespaces : [""]) access.require(scope, name, ...anyOf);
    }
  }
};

export const events: Methods<"events"> = {
  stream: {
    kind: "stream",
    summary: "Stream events as newline-delimited JSON, one line per log entry",
    access: mayFollow,
    merged: eventsOfAllRegions,
    http: {
      route: "GET /v1/event/stream",
      name: false,
      otherParams: {
        topic: [STRINGS, "Topic with an optional key, such as `Job`, `Job:web` or `*`. May be repeated."],
        index: "First index to stream, or `now` for new events only.",
        payload: ["bool", "Set to `false` to omit event payloads."],
        resume: ["bool", "Add `ResumeIndex` to each heartbeat."],
      },
      request(http) {
        const { index = "", region } = http.params;
        const FromNow = index === "now";
        const from = FromNow ? { FromNow } : region === "*" ? { Indexes: indexesOf(index) } : { Index: indexOf(index) };
        const Topics = http.all("topic").map(topicOf);
        // `readOptions` accepts only a numeric index, so skip it for `now` and for per-region indexes.
        const Query = "Index" in from ? readOptions(http) : QueryOptions.create(targetOf(http));
        http.mayBlock();
        return { Query, Topics, ...from };
      },
      reply: {
        returns: { json: EVENT_LINE, isStream: true },
        write: (batches, http) => ({ headers: { "Cache-Control": "no-cache" }, body: linesOf(batches, http) }),
      },
    },
    handle: (request, call, region) => region.events.stream(request, call),
  },
};

/** Yields JSON lines; `{}` is a heartbeat. If the stream fails after it has begun, the last line has an `Error`. */
async function* linesOf(
  batches: AsyncIterable<EventBatch>,
  { params, deps, signal }: HttpRequest,
): AsyncGenerator<string> {
  const withPayload = parseBool(params.payload ?? "") !== false;
  const withResumeIndex = parseBool(params.resume ?? "") === true;
  let hasBegun = false;
  try {
    for await (const batch of batches) {
      hasBegun = true;
      for (const chunk of lineOf(batch, withPayload, withResumeIndex)) yield chunk;
    }
  } catch (error) {
    if (!hasBegun) throw error;
    if (!(error instanceof SteppeError || signal.aborted)) deps.logger.warn({ err: error }, "event stream failed");
    yield `${JSON.stringify({ Error: error instanceof SteppeError ? error.message : "internal error" })}\n`;
  }
}

/** Yields a long line in several chunks. */
function* lineOf(batch: EventBatch, withPayload: boolean, withResumeIndex: boolean): Generator<string> {
  const { Index, Events, Region, Missing } = batch;
  const resume = withResumeIndex && { ResumeIndex: batch.ResumeIndex, LastIndex: batch.LastIndex };
  if (Missing !== "") return yield `${JSON.stringify({ Region, Missing })}\n`;
  // In a multi-region stream, a heartbeat names the region that sent it.
  if (Events.length === 0) return yield `${JSON.stringify({ Region: Region || undefined, ...resume })}\n`;
  let chunk = `{${Region === "" ? "" : `"Region":${JSON.stringify(Region)},`}"Index":${Index},"Events":[`;
  for (const [i, event] of Events.entries()) {
    if (chunk.length > CHUNK_LENGTH) {
      yield chunk;
      chunk = "";
    }
    chunk += (i === 0 ? "" : ",") + eventJson(event, withPayload);
  }
  yield `${chunk}]}\n`;
}

function eventJson({ Topic, Type, Key, Namespace, FilterKeys, Index, Payload }: Event, withPayload: boolean): string {
  const keys = FilterKeys.length === 0 ? null : FilterKeys;
  const fields = JSON.stringify({ Topic, Type, Key, Namespace, FilterKeys: keys, Index });
  return withPayload ? `${fields.slice(0, -1)},"Payload":${Payload}}` : fields;
}

function indexOf(text: string): number {
  if (text === "") return 0;
  const index = /^\d+$/.test(text) ? Number(text) : Number.NaN;
  if (Number.isSafeInteger(index)) return index;
  const why = `strconv.Atoi: parsing ${JSON.stringify(text)}: invalid syntax`;
  throw new SteppeError("invalid", `Unable to parse index: ${why}`);
}

/** Parses a start index for each region, such as `eu:12,us:7`. */
function indexesOf(text: string): Record<string, number> {
  const indexes: Record<string, number> = {};
  for (const part of text === "" ? [] : text.split(",")) {
    const colon = part.lastIndexOf(":");
    if (colon < 1)
      throw new SteppeError(
        "invalid",
        `Invalid index ${quote(text)}: region "*" takes one index per region, such as eu:12,us:7`,
      );
    setOwn(indexes, part.slice(0, colon), indexOf(part.slice(colon + 1)));
  }
  return indexes;
}

/** Parses a topic with an optional key, such as `Job` or `Job:web`. */
function topicOf(text: string): EventTopic {
  const [Name = "", Key = "*", ...more] = text.split(":");
  if (more.length === 0) return { Name, Key };
  const why = `Invalid key value pair for topic, topic: ${text}`;
  throw new SteppeError("invalid", `Invalid topic query: error parsing topics: ${why}`);
}
