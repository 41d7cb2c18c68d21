import type { ByteStream } from "@steppe/api-client";

/** By requests of the page, because a link could not carry the token. */
export async function blobOf(chunks: ByteStream): Promise<Blob> {
  const parts: Blob[] = [];
  // A browser can keep blobs on disk.
  for await (const chunk of chunks) parts.push(new Blob([chunk as BlobPart]));
  return new Blob(parts, { type: "application/octet-stream" });
}

export function save(blob: Blob, name: string): void {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(blob);
  link.download = name;
  link.click();
  URL.revokeObjectURL(link.href);
}
