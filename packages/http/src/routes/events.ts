import { parseBool, readOptions, targetOf, withRegion } from "@steppe/api";
import { SteppeError, setOwn } from "@steppe/model";
import { type Event, type EventBatch, type EventTopic, QueryOptions } from "@steppe/proto";
import type { HttpExchange } from "../http-exchange.ts";
import { fixed, type Resource } from "../resource.ts";

export const eventResources: readonly Resource[] = [fixed("/v1/event/stream", { GET: stream })];

/**
 * Lines of JSON, one for each entry of the log that changed something asked for, and `{}` to show that the stream
 * lives. When it ends before the client ends it, the last line has an `Error`. With `payload=false` events only tell
 * what changed.
 */
async function stream(exchange: HttpExchange): Promise<void> {
  const { params, needs } = exchange;
  const { index = "", region } = params;
  const isOfAll = region === "*";
  const FromNow = index === "now";
  const from = FromNow
    ? { Index: 0, Indexes: {} }
    : isOfAll
      ? { Index: 0, Indexes: indexesOf(index) }
      : { Index: indexOf(index), Indexes: {} };
  const Topics = exchange.all("topic").map(topicOf);
  const Query = isOfAll ? QueryOptions.create(targetOf(exchange)) : readOptions(exchange);
  exchange.mayBlock();
  const request = { Query, Topics, ...from, FromNow };
  const withPayload = parseBool(params.payload ?? "") !== false;
  const batches = exchange.services(Query).events.stream(request, exchange)[Symbol.asyncIterator]();
  // Until the first batch is there, a failure is an answer of its own.
  const first = await batches.next();
  exchange.header("Cache-Control", "no-cache");
  const reply = exchange.stream("application/json");
  if (exchange.isHead) {
    await batches.return?.();
    return reply.end();
  }
  try {
    for (let next = first; next.done !== true; next = await batches.next()) {
      await reply.write(lineOf(next.value, withPayload));
    }
  } catch (error) {
    if (!(error instanceof SteppeError)) needs.logger.warn({ err: error }, "event stream failed");
    const why = error instanceof SteppeError ? error.message : "internal error";
    await reply.write(`${JSON.stringify({ Error: why })}\n`);
  } finally {
    await batches.return?.();
    reply.end();
  }
}

function lineOf({ Index, Events, Region, Missing }: EventBatch, withPayload: boolean): string {
  if (Missing !== "") return `${JSON.stringify({ Region, Missing })}\n`;
  // A heartbeat of one of many regions says which one answers.
  if (Events.length === 0) return `${JSON.stringify(Region === "" ? {} : { Region })}\n`;
  const line = `{"Index":${Index},"Events":[${Events.map((event) => eventJson(event, withPayload)).join(",")}]}`;
  return `${Region === "" ? line : withRegion(line, Region)}\n`;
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

/** `eu:12,us:7`: of each region the first that is wanted. */
function indexesOf(text: string): Record<string, number> {
  const indexes: Record<string, number> = {};
  for (const part of text === "" ? [] : text.split(",")) {
    const colon = part.lastIndexOf(":");
    if (colon < 1) throw new SteppeError("invalid", `With region "*" the index is one of each region, as eu:12,us:7`);
    setOwn(indexes, part.slice(0, colon), indexOf(part.slice(colon + 1)));
  }
  return indexes;
}

/** `Job` or `Job:web`. */
function topicOf(text: string): EventTopic {
  const [Name = "", Key = "*", ...more] = text.split(":");
  if (more.length === 0) return { Name, Key };
  const why = `Invalid key value pair for topic, topic: ${text}`;
  throw new SteppeError("invalid", `Invalid topic query: error parsing topics: ${why}`);
}
