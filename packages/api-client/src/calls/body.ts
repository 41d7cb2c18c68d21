// Reads the body of a response as its route declares it.
import type { EventLine } from "../../gen/bodies.ts";
import { TRAITS } from "../../gen/methods.ts";
import { ApiError } from "../transport/errors.ts";
import { decode } from "../transport/json.ts";
import type { HttpResponse } from "../transport/transport.ts";
import type { Traits } from "./method.ts";

export function bodyOf(
  { layout, textWith }: Traits,
  query: object | undefined,
  { status, headers }: Pick<HttpResponse, "status" | "headers">,
  text: string,
): unknown {
  if (textWith && Object.entries(textWith).every(([name, value]) => Reflect.get(query ?? {}, name) === value)) {
    // A proxy's login page is HTML.
    if (String(headers["content-type"]).startsWith("text/plain")) return text;
    throw new ApiError(status, `the response is not plain text: ${text.slice(0, 100)}`, { code: "server-error" });
  }
  try {
    return text === "" ? undefined : decode(text, layout);
  } catch (cause) {
    throw new ApiError(status, `the response is not JSON: ${text.slice(0, 100)}`, { code: "server-error", cause });
  }
}

/** Throws a `SyntaxError` if the line is not JSON. */
export function eventLineOf(line: string): EventLine {
  return decode(line, TRAITS["GET /v1/event/stream"].layout) as EventLine;
}
