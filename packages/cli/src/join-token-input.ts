// How `join` and `login` get their token. No error quotes it, since errors end up in logs and bug reports.
import type { HeldToken } from "@steppe/machines";
import { type Flags, UsageError } from "./command-line.ts";
import { flag } from "./flag.ts";
import { nameOfInput, readInputBytes } from "./read-input.ts";

export const JOIN_TOKEN_FLAGS = {
  "token-file": flag.text(
    "PATH",
    'File with the token, which keeps it out of the process list; "-" is standard input. Default: the token in STEPPE_JOIN_TOKEN.',
  ),
  address: flag.text("HOST[:PORT]", "gRPC address of a server that takes the token. Default: those in the token."),
};

const GRPC_PORT = 4647;
/** A token, and the words after it, which may be the rest of it on a wrapped line. */
const TOKEN = /steppe-(?:server|node|operator)-(?:(?!steppe-(?:server|node|operator)-)[\w\s-])*/g;
/** Longer than the name of a file or host such as `steppe-server-1`. */
const LIKE_A_TOKEN = /steppe-\w+-[\w-]{64}/;

/**
 * Undefined if no token is given. `names` are all of the command's arguments, since a wrapped token arrives as several.
 * So the command sets no `maxNames`, whose error would quote one.
 */
export async function readJoinToken(
  flags: Flags<typeof JOIN_TOKEN_FLAGS>,
  names: readonly string[],
  env: NodeJS.ProcessEnv = process.env,
): Promise<HeldToken | undefined> {
  const file = flags["token-file"];
  if (file !== undefined && names.length > 0) throw new UsageError("give a token or -token-file, not both");
  if (LIKE_A_TOKEN.test(file ?? "")) throw new UsageError("-token-file takes a path, not the token");
  let token: HeldToken;
  if (file !== undefined) token = await tokenIn(decode(await readInputBytes(file)), nameOfInput(file));
  else if (names.length > 0) token = await tokenIn(names.join(" "), "the argument");
  else if (env.STEPPE_JOIN_TOKEN) token = await tokenIn(env.STEPPE_JOIN_TOKEN, "STEPPE_JOIN_TOKEN");
  else return undefined;
  return flags.address === undefined ? token : { ...token, Addresses: [await grpcAddress(flags.address)] };
}

/** A token is ASCII, so without its zeros, UTF-16 in either byte order reads like UTF-8. */
function decode(bytes: Buffer): string {
  return bytes.toString("latin1").replaceAll("\0", "");
}

/** `text` may be the whole command that `steppe init` has printed. */
async function tokenIn(text: string, source: string): Promise<HeldToken> {
  const { parseToken } = await import("@steppe/machines");
  const [found = text, another] = text.match(TOKEN) ?? [];
  if (another !== undefined) throw new Error(`${source} has several tokens: give only one`);
  const words = found.split(/\s+/);
  // Only the checksum tells where the token ends.
  for (let count = 1; ; count++) {
    try {
      return parseToken(words.slice(0, count).join(""));
    } catch (error) {
      if (count >= words.length) throw new Error(`${source}: ${(error as Error).message}`);
    }
  }
}

async function grpcAddress(text: string): Promise<string> {
  const { withPort } = await import("@steppe/rpc");
  const address = withPort(text, GRPC_PORT);
  if (!/^[\w.:[\]-]+$/.test(text) || LIKE_A_TOKEN.test(text) || !URL.canParse(`http://${address}`))
    throw new UsageError("with a token, -address must have the form HOST[:PORT], and name a server's gRPC port");
  return address;
}
