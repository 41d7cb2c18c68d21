// What an artifact's source means, in the forms that job files of Nomad use. Pure.
//
//   https://host/a.tar.gz//sub?checksum=sha256:…     git::https://host/repo//sub?ref=v1     github.com/org/repo
import { own } from "@steppe/model";

export type Source = HttpSource | GitSource;

export interface HttpSource {
  readonly kind: "http";
  readonly url: string;
  /** The name of the file where it is not unpacked, and of what is in one that is only compressed. */
  readonly fileName: string;
  readonly archive: ArchiveKind | undefined;
  readonly checksum: string;
  /** Within an archive; empty: all of it. */
  readonly folder: string;
}

export interface GitSource {
  readonly kind: "git";
  readonly url: string;
  /** A branch, tag or commit; empty: the repository's own choice. */
  readonly ref: string;
  /** Commits; 0: all. */
  readonly depth: number;
  /** A private key in base64; empty: the machine's own keys. */
  readonly sshKey: string;
  readonly folder: string;
}

export interface ArchiveKind {
  readonly packed: "tar" | "zip" | "file";
  readonly compressed: "gz" | "bz2" | "xz" | "zst" | undefined;
}

/** By the end of a file's name. */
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

/** Throws for a source that cannot be fetched, with the reason. `options` outweigh what its address says. */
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
  // As `git clone` takes it: user@host:path.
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

/** `…/repo//folder` is that folder of the repository, or of the archive. */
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

/** Without the ending that says how it is compressed. */
export function uncompressedName(fileName: string): string {
  return fileName.replace(/\.(gz|bz2|xz|zst)$/, "") || fileName;
}
