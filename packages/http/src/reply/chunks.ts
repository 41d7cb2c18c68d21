// Helpers for responses that a node agent or server streams in chunks, such as task files, metrics and snapshots.

export async function* dataOf(frames: AsyncIterable<{ readonly Data: Uint8Array }>): AsyncGenerator<Uint8Array, void> {
  for await (const { Data } of frames) yield Data;
}

export async function whole(chunks: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const all: Uint8Array[] = [];
  for await (const chunk of chunks) all.push(chunk);
  return Buffer.concat(all);
}
