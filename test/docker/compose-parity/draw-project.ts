// biome-ignore-all lint/suspicious/noTemplateCurlyInString: how a Compose file writes a variable
// Draws a valid Compose project, and how it is run, from a seed. Pure.
import { type SeededRandom, seededRandom } from "../../../packages/sim/src/kernel/random.ts";
import { type Draft, type Service, shuffled, some } from "./draft.ts";
import { drawNetworks } from "./draw-networks.ts";
import { drawStorage } from "./draw-storage.ts";
import { IMAGE, REGIONS, type Trial } from "./project.ts";

export interface DrawnProject {
  /** The Compose files and the files with variables, by name. */
  readonly files: Readonly<Record<string, string>>;
  readonly trial: Trial;
}

const FILE_NAMES = ["compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml"];
/** Steppe has a container named `router` too. */
const SERVICE_NAMES = ["db", "web", "pool", "router", "Cache_1"];

/** The observer's probes count against `mem_limit` and `pids_limit`. */
const LIMITS: readonly object[] = [
  { mem_limit: "256m" },
  { mem_limit: "300m", memswap_limit: -1 },
  { mem_reservation: "64m", cpu_shares: 512 },
  { cpus: 1.5 },
  { pids_limit: 2000 },
  { ulimits: { core: 0 } },
  { ulimits: { nofile: { soft: 1024, hard: 4096 }, memlock: 65536 } },
  { shm_size: "16m" },
  { cap_drop: ["NET_RAW", "MKNOD"] },
  { user: "1000:1000" },
  { read_only: true },
];

const VARIABLES = Object.entries({
  FROM_DOT_ENV: "${GREETING}",
  WITH_DEFAULT: "${UNSET:-fallback}",
  ESCAPED: "$$HOME costs $$5, $${GREETING}",
  DOLLAR_IN_VALUE: "${PRICE}",
  PROJECT: "${COMPOSE_PROJECT_NAME}",
  GREETING: null,
  UNSET: null,
  EMPTY: "",
  LIKE_YAML: "no",
  LIKE_OCTAL: "0755",
  LINES: 'one\n"two": ü #3',
});

export function drawProject(seed: number): DrawnProject {
  const random = seededRandom(`compose ${seed}`);
  const services = drawServices(random.child("services"));
  const draft: Draft = { services, top: {} };
  drawNetworks(random.child("networks"), draft);
  drawStorage(random.child("storage"), draft);
  const profiles = drawProfiles(random.child("profiles"), draft);

  const isLabelled = random.chance(0.7);
  const regions = Object.fromEntries(services.flatMap(({ name, region }) => (region ? [[name, region]] : [])));
  for (const { body, region } of services) if (isLabelled && region) body.labels = { "steppe.region": region };
  if (random.chance(0.5)) draft.top.name = "store";

  const file = random.pick(FILE_NAMES);
  const override = { services: { [random.pick(services).name]: { environment: { OVERRIDDEN: "yes" } } } };
  const hasProfilesInFile = random.chance(0.3);
  const drawn = {
    files: {
      [file]: textOf({ ...draft.top, services: Object.fromEntries(services.map(({ name, body }) => [name, body])) }),
      ...(random.chance(0.6) && { [random.pick(FILE_NAMES).replace(".", ".override.")]: textOf(override) }),
      ".env": `GREETING=hello\nPRICE='$9 \${each}'\n${hasProfilesInFile ? `COMPOSE_PROFILES=${profiles}\n` : ""}`,
      "service.env": "FROM_FILE=${GREETING} there\nLITERAL='$HOME'\nEMPTY=from the file\n",
    },
    trial: {
      options: {
        lossyDisks: random.chance(0.35),
        composeRegions: isLabelled ? {} : regions,
        composeProfiles: hasProfilesInFile ? [] : profiles,
      },
      path: random.chance(0.7) ? file : ".",
      isBeside: random.chance(0.5),
      regions,
      partitioned: random.pick(Object.values(regions)),
    },
  };
  return { ...drawn, trial: withChoices(random.child("choices"), drawn.trial, draft) };
}

/** Adds the options that a user may leave out. */
function withChoices(random: SeededRandom, trial: Trial, { services }: Draft): Trial {
  const { options, regions, isBeside } = trial;
  const mounts = services.flatMap(({ body }) => body.volumes ?? []);
  const names = ["./data", "disguised"].filter((name) => mounts.includes(`${name}:/${name.replace("./", "")}`));
  const mode = random.pick(isBeside ? (["copy", "empty"] as const) : (["copy", "empty", "shared"] as const));
  const hasOutsider = services.some(({ name, region }) => region === undefined && name !== "debug");
  const inEu = Object.entries(regions).filter(([, region]) => region === "eu");
  const choices = {
    ...(random.chance(0.3) && { composeMounts: { [random.pick(["*", ...names])]: mode } }),
    ...(random.chance(0.3) && { composeDns: "docker" as const }),
    ...(random.chance(0.3) && !hasOutsider && { composeRegions: { ...Object.fromEntries(inEu), "*": "us" } }),
  };
  return { ...trial, options: { ...options, ...choices } };
}

function drawServices(random: SeededRandom): Service[] {
  const regions = shuffled(random, REGIONS);
  const names = shuffled(random, SERVICE_NAMES).slice(0, random.pick([2, 3, 3, 4, 4]));
  return names.map((name, n) => {
    const replicas = random.chance(name === "pool" ? 0.8 : 0.1) ? 2 : 1;
    const body = {
      image: IMAGE,
      command: ["sh", "-c", "sleep 1000; echo $$HOME ${GREETING}"],
      stop_signal: "SIGKILL",
      environment: Object.fromEntries(some(random, VARIABLES, 0.3)),
      ...(random.chance(0.3) && { env_file: "service.env" }),
      ...(replicas > 1 && random.pick([{ scale: replicas }, { deploy: { replicas } }])),
      ...Object.assign({}, ...some(random, LIMITS, 0.1)),
    };
    return { name, replicas, region: regions[n] ?? random.pick([...REGIONS, ...REGIONS, undefined]), body };
  });
}

/** Returns the profiles to enable. Only the last service gets a profile, since no other service refers to it. */
function drawProfiles(random: SeededRandom, { services }: Draft): string[] {
  const [first, last] = [services[0], services.at(-1)] as [Service, Service];
  const profiles = random.chance(0.4) ? ["extra"] : [];
  if (profiles.length > 0) last.body.profiles = ["extra", "other"];
  const optional = { condition: "service_started", required: false };
  if (random.chance(0.3)) last.body.depends_on = { [first.name]: optional };
  if (random.chance(0.4)) {
    if (random.chance(0.6)) random.pick(services).body.depends_on = { debug: optional };
    services.push({ name: "debug", replicas: 1, region: undefined, body: { image: IMAGE, profiles: ["debug"] } });
  }
  return profiles;
}

/** YAML with a line for each setting of a service, network or volume. */
function textOf(value: unknown, indent = ""): string {
  const isBlock = indent.length < 6 && value?.constructor === Object && Object.keys(value).length > 0;
  if (!isBlock) return ` ${JSON.stringify(value)}`;
  return Object.entries(value)
    .map(([key, it]) => `\n${indent}${key}:${textOf(it, `${indent}  `)}`)
    .join("");
}
