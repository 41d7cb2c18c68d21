// biome-ignore-all lint/suspicious/noTemplateCurlyInString: how a Compose file writes a variable
// Draws a project's mounts, configs and secrets.
import type { SeededRandom } from "../../../packages/sim/src/kernel/random.ts";
import { type Draft, neighboursOf, some } from "./draft.ts";
import { REGIONS } from "./project.ts";

/** Stands for the project's directory in the files: a volume's `device` must be absolute. */
export const DIRECTORY = "@DIRECTORY@";

/** What every project has in its directory. A path that ends in a slash is a directory. */
export const TREE: readonly (readonly [path: string, owner: number, mode: number])[] = [
  ["data/", 1000, 0o750],
  ["data/table", 1000, 0o600],
  ["data/wal/", 999, 0o2777],
  ["data/wal/segment", 999, 0o644],
  ["disguised/", 1000, 0o1777],
  ["disguised/row", 0, 0o444],
  ["with space/", 0, 0o755],
  ["with space/run.sh", 0, 0o755],
  ["static/", 0, 0o755],
  ["static/index.html", 33, 0o640],
  ["app.conf", 1000, 0o664],
  ["password", 1000, 0o400],
];

/** The mounts of a group lead to the same files, and some mount writes them. So a group belongs to one region. */
const GROUPS: readonly (readonly string[])[] = [
  ["./data:/data", "./data:/data", "./data:/view:ro", "./data/wal:/wal", "./data/wal:/data/wal", "./data/table:/table"],
  ["disguised:/disguised", "disguised:/disguised", "./disguised:/undisguised:ro"],
  ["plain:/plain", "plain:/plain-view:ro"],
  ["named:/named", "named:/data/named"],
  ["outer:/outer"],
  ["./with space:/spaced", "./absent:/absent"],
  ["./app.conf:/etc/app.conf"],
];

/** Mounts that any service may have, because they share no writable data. */
const UNSHARED: readonly (string | object)[] = [
  "./static:/static:ro",
  "./static/index.html:/index.html:ro",
  "/anonymous",
  { type: "tmpfs", target: "/scratch", tmpfs: { size: "1m", mode: 0o1770 } },
];

const VOLUMES = {
  plain: {},
  named: { name: "users-volume" },
  outer: { external: true, name: "outer-volume" },
  disguised: { driver_opts: { type: "none", o: "bind", device: `${DIRECTORY}/disguised` } },
};
const CONFIGS = { page: { file: "./static/index.html" }, inline: { content: "${GREETING} costs $$5\n" } };
const SECRETS = { password: { file: "./password" }, token: { environment: "GREETING" } };

export function drawStorage(random: SeededRandom, draft: Draft): void {
  const groups = some(random, GROUPS, 0.6).map((mounts) => ({ mounts, region: random.pick(REGIONS) }));
  for (const service of draft.services) {
    const { body, region } = service;
    const own = groups.filter((it) => it.region === (region ?? it.region)).flatMap(({ mounts }) => mounts);
    body.volumes = [...new Set([...some(random, own, 0.35), ...some(random, UNSHARED, 0.2)])];
    if (random.chance(0.15)) body.tmpfs = "/run/state:size=2m,uid=1000";
    const neighbours = neighboursOf(service, draft);
    const lender = neighbours.length > 0 && random.chance(0.25) ? random.pick(neighbours) : undefined;
    // Docker rejects `volumes_from` if the source container has a tmpfs mount.
    if (lender !== undefined && !JSON.stringify(lender.body.volumes).includes("tmpfs"))
      body.volumes_from = [lender.name];
    // Compose copies configs and secrets without a `file` into the container. A read-only root or unknown user fails.
    const isCopied = () => !body.read_only && !body.user && random.chance(0.15);
    body.configs = [
      ...(random.chance(0.15) ? ["page"] : []),
      ...(isCopied() ? [{ source: "inline", target: "/etc/inline.conf", uid: "1000", mode: 0o440 }] : []),
    ];
    body.secrets = [...(random.chance(0.15) ? ["password"] : []), ...(isCopied() ? ["token"] : [])];
  }
  Object.assign(draft.top, { volumes: VOLUMES, configs: CONFIGS, secrets: SECRETS });
}
