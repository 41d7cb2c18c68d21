import { CHUNK_LENGTH } from "./exchange.ts";

/** Joins the pieces of a reply into one text if that is short, and else into chunks that are made as they are sent. */
export function wholeIfShort(pieces: Iterator<string>): string | Iterable<string> {
  let isDone = false;
  const next = () => {
    let chunk = "";
    while (!isDone && chunk.length < CHUNK_LENGTH) {
      const { done = false, value } = pieces.next();
      if (done) isDone = true;
      else chunk += value;
    }
    return chunk;
  };
  // In a list, because a variable would keep the text on the heap while a slow client reads.
  const first = [next()];
  if (isDone) return first.join("");
  return (function* () {
    yield first.pop() as string;
    while (!isDone) yield next();
  })();
}
