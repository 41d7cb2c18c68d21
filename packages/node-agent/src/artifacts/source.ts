// Parses an artifact's `source`, in the forms that Nomad's job files use. Pure.
//
//   https://host/a.tar.gz//sub?checksum=sha256:…     git::https://host/repo//sub?ref=v1     github.com/org/repo
import { own } from "@steppe/model";

export type Source = HttpSource | GitSource;

export interface HttpSource {
  readonly kind: "http";
  readonly url: string;
  /** The name to save the download under. A single compressed file loses its extension when it is unpacked. */
  readonly fileName: string;
  readonly archive: ArchiveKind | undefined;
  readonly checksum: string;
  /** The subdirectory of the archive to use; empty for the whole archive. */
  readonly folder: string;
}

export interface GitSource {
  readonly kind: "git";
  readonly url: string;
  /** A branch, tag or commit; empty for the default branch. */
  readonly ref: string;
  /** The number of commits in a shallow clone; 0 for the full history. */
  readonly depth: number;
  /** A private key in base64; empty: the machine's own keys. */
  readonly sshKey: string;
  readonly folder: string;
}

export interface ArchiveKind {
  readonly packed: "tar" | "zip" | "file";
  readonly compressed: "gz" | "bz2" | "xz" | "zst" | undefined;
}

/** Keyed by file extension. */
const ARCHIVES: Readonly<Record<string, ArchiveKind>> = {
  tar: { packed: "tar", compressed: undefined },
  "tar.gz": { packed: "tar", compressed: "gz" },
  tgz: { packed: "tar", compressed: "gz" },
  "tar.bz2": { packed: "tar", compressed: "bz2" },
  tbz2: { packed: "tar", compressed: "bz2" },
  "tar.xz": { packed: "tar", compressed: "xz" },
  txz: { packed: "tar", compressed: "xz" },
  "tar.zst": { packed: "tar", compressed: "zst" },
  tzst: { packed: "tar", compressed: "zst" },
  zip: { packed: "zip", compressed: undefined },
  gz: { packed: "file", compressed: "gz" },
  bz2: { packed: "file", compressed: "bz2" },
  xz: { packed: "file", compressed: "xz" },
  zst: { packed: "file", compressed: "zst" },
};
const GIT_HOSTS = /^(github\.com|gitlab\.com|bitbucket\.org)\/([^/]+)\/([^/?]+)(.*)$/;
const GIT_PROTOCOLS = ["https:", "http:", "ssh:", "git:"];

/** Throws if the source is invalid or unsupported. `options` override the query parameters of its URL. */
export function readSource(text: string, options: Readonly<Record<string, string>>): Source {
  const { getter, address } = splitGetter(text.trim());
  const { url, folder } = splitFolder(parseUrl(address, text));
  for (const [name, value] of Object.entries(options)) url.searchParams.set(name, value);
  const take = (name: string) => {
    const value = url.searchParams.get(name) ?? "";
    url.searchParams.delete(name);
    return value;
  };
  if (getter === "git") {
    if (!GIT_PROTOCOLS.includes(url.protocol)) throw new Error(`git over ${url.protocol} is not supported`);
    const [ref, depth, sshKey] = [take("ref"), Number(take("depth") || 0), take("sshkey")];
    if (ref.startsWith("-")) throw new Error(`invalid ref ${JSON.stringify(ref)}`);
    if (!Number.isInteger(depth) || depth < 0) throw new Error("option depth must be a non-negative whole number");
    return { kind: "git", url: url.href, ref, depth, sshKey, folder };
  }
  if (getter !== "" && getter !== "http" && getter !== "https") throw unsupported(getter);
  if (url.protocol !== "http:" && url.protocol !== "https:") throw unsupported(url.protocol.slice(0, -1));
  const [archive, checksum, named] = [take("archive"), take("checksum"), take("filename")];
  const last = decodeURIComponent(url.pathname.split("/").at(-1) ?? "");
  const fileName = named || last || "index.html";
  if (fileName.includes("/") || fileName === "..") throw new Error(`invalid filename ${JSON.stringify(fileName)}`);
  return { kind: "http", url: url.href, fileName, archive: archiveOf(archive, last), checksum, folder };
}

function unsupported(scheme: string): Error {
  return new Error(`download not supported for scheme ${JSON.stringify(scheme)}`);
}

function splitGetter(text: string): { readonly getter: string; readonly address: string } {
  const [, forced, rest] = /^([A-Za-z0-9]+)::(.+)$/s.exec(text) ?? [];
  const address = rest ?? text;
  const hosted = GIT_HOSTS.exec(address);
  if (hosted !== null) {
    const [, host, owner, name = "", more = ""] = hosted;
    const folder = more.startsWith("/") && !more.startsWith("//") ? `/${more}` : more;
    return { getter: "git", address: `https://${host}/${owner}/${name.replace(/\.git$/, "")}.git${folder}` };
  }
  // The scp-like syntax of `git clone`: user@host:path.
  const [, user, host, path] = /^([\w.-]+)@([^:/]+):(?!\/\/)(.+)$/.exec(address) ?? [];
  if (path !== undefined) return { getter: "git", address: `ssh://${user}@${host}/${path}` };
  return { getter: forced ?? "", address };
}

function parseUrl(address: string, text: string): URL {
  try {
    return new URL(address);
  } catch {
    throw new Error(`invalid source URL ${JSON.stringify(text)}`);
  }
}

/** Splits `…/repo//folder` into the URL of the repository or archive, and the subdirectory within it. */
function splitFolder(url: URL): { readonly url: URL; readonly folder: string } {
  const at = url.pathname.indexOf("//", 1);
  if (at < 0) return { url, folder: "" };
  const folder = decodeURIComponent(url.pathname.slice(at + 2));
  if (folder.split("/").includes("..")) throw new Error(`subdirectory ${JSON.stringify(folder)} escapes the artifact`);
  const whole = new URL(url);
  whole.pathname = url.pathname.slice(0, at);
  return { url: whole, folder };
}

function archiveOf(wanted: string, fileName: string): ArchiveKind | undefined {
  if (["false", "0", "f"].includes(wanted.toLowerCase())) return undefined;
  if (wanted !== "") {
    const kind = own(ARCHIVES, wanted);
    if (kind === undefined) throw new Error(`unknown archive format ${JSON.stringify(wanted)}`);
    return kind;
  }
  const ending = Object.keys(ARCHIVES)
    .filter((name) => fileName.endsWith(`.${name}`))
    .reduce((longest, name) => (name.length > longest.length ? name : longest), "");
  return own(ARCHIVES, ending);
}

export function uncompressedName(fileName: string): string {
  return fileName.replace(/\.(gz|bz2|xz|zst)$/, "") || fileName;
}
