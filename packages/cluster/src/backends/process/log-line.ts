export type LogLine = Readonly<Record<string, unknown>> & { readonly msg: string };

export const LINES_KEPT = 5_000;

export function parseLine(text: string): LogLine {
  try {
    const line: unknown = JSON.parse(text);
    if (typeof line === "object" && line !== null && "msg" in line && typeof line.msg === "string")
      return { ...line, msg: line.msg };
  } catch {
    // Not every line is ours: Node and nats-server print text.
  }
  return { msg: text };
}
