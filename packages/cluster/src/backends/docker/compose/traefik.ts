// Traefik takes its routes from the labels of all containers of an engine, whatever their project. So wherever the copy
// of a project keeps its labels, every Traefik must be confined to one project, by a constraint that it really reads.
import { isComposeContainer } from "../../../faults/compose-services.ts";
import { docker, dockerLines, inspectAll } from "../../../host/docker.ts";
import { hasEngine, SHARE_ENGINE } from "./engine-socket.ts";
import { allReplicas, type Model, mapValues, type ServiceModel } from "./model.ts";
import type { Network } from "./networks.ts";

const PROJECT_CONSTRAINT = /Label\(\s*[`"]com\.docker\.compose\.project[`"]\s*,\s*[`"][^`"]*[`"]\s*\)/g;
/** True for `traefik:v3` and `/usr/bin/traefik`, but not for `traefik/whoami`. */
const TRAEFIK = /(^|\/)traefik([:@][^/]*)?$/;

interface Container {
  readonly Name: string;
  readonly Path: string;
  readonly Args: readonly string[];
  readonly Config: { readonly Image: string; readonly Env: readonly string[] | null; readonly WorkingDir: string };
}

/** The model without its routes or, if the project has its own Traefik, with that Traefik confined to the copy. */
export function withOwnRoutes(model: Model, copy: string, networks: readonly Network[]): Model {
  const inCopy = (network: string): string => networks.find(({ name }) => name === network)?.copyName ?? network;
  const keepsRoutes = hasTraefik(model);
  const services = mapValues(model.services, (service): ServiceModel => {
    const { labels = {} } = service;
    const renamed = mapValues(labels, (value, key) =>
      /^traefik\.docker\.network$/i.test(key) ? inCopy(value) : value,
    );
    if (keepsRoutes) return { ...(isConfinable(service) ? confined(service, copy, inCopy) : service), labels: renamed };
    const others = Object.entries(labels).filter(([key]) => !/^traefik\./i.test(key));
    if (others.length === Object.keys(labels).length) return service;
    return { ...service, labels: { ...Object.fromEntries(others), "traefik.enable": "false" } };
  });
  return { ...model, services };
}

export function dropsRoutes(model: Model): boolean {
  return !hasTraefik(model) && hasRoutes(model);
}

/** Whether the service is a Traefik whose flags or variables turn on the Docker provider. */
export function isConfinable({ command, environment = {} }: ServiceModel): boolean {
  return [...(command ?? []), ...Object.keys(environment)].some(isSetting);
}

/** Throws if a Traefik outside the cluster would route to the copy. */
export async function rejectSharedRoutes(model: Model, cluster: string): Promise<void> {
  if (!hasTraefik(model) || !hasRoutes(model)) return;
  for (const container of await inspectAll<Container>(await dockerLines("ps", "--quiet"))) {
    const { Name, Path, Args, Config } = container;
    const isTraefik =
      [Config.Image, Path, Args[0] ?? ""].some((it) => TRAEFIK.test(it)) ||
      [...Args, ...(Config.Env ?? [])].some(isSetting);
    if (isTraefik && !Name.startsWith(`/${cluster}-`) && !(await isConfined(container)))
      throw new Error(
        `the Traefik in the container ${Name.slice(1)} would route to the cluster's Compose services: stop that container, or give it no traefik.yml and the flag --providers.docker.constraints=${constraintOf("ITS_PROJECT")}`,
      );
  }
}

/** Throws if a Traefik of the copy, whose containers exist but have not started, would ignore its constraint. */
export async function rejectUnconfined(model: Model, copy: string): Promise<void> {
  for (const { id, name, service } of allReplicas(model)) {
    if (!hasEngine(service) && !(isConfinable(service) && TRAEFIK.test(service.image ?? ""))) continue;
    const [container] = await inspectAll<Container>([`${copy}-${id}`]);
    if (container === undefined || !(await isConfined(container)))
      throw new Error(
        `the Traefik ${name} could route to your own containers: start it with only flags or only variables, without a script or a traefik.yml, or pass ${SHARE_ENGINE}`,
      );
  }
}

/** Traefik reads only the first that it finds of a file, its flags and its variables. The file may be in the image. */
async function isConfined({ Name, Path, Args, Config }: Container): Promise<boolean> {
  const flags = [Path, ...Args].filter((it, n) => n > 1 || (it !== "/entrypoint.sh" && !TRAEFIK.test(it)));
  if (flags.some((it) => /^--?(configfile|providers\.swarm)/i.test(it))) return false;
  // Traefik stops reading at a word that is no flag's value, and a script may start it with any settings.
  const stray = flags.findIndex(
    (it, n) => /^(true|false)$/.test(it) || !(it[0] === "-" || /^-[^=]*$/.test(flags[n - 1] ?? "")),
  );
  const read = stray < 0 ? flags : flags.slice(0, stray);
  const [constraint = ""] = take("constraints", flags.length > 0 ? read : (Config.Env ?? []));
  if (constraint.search(PROJECT_CONSTRAINT) !== 0 || (constraint.includes("||") && !isComposeContainer(Name.slice(1))))
    return false;
  const variable = (name: string) => Config.Env?.find((it) => it.startsWith(`${name}=`))?.slice(name.length + 1);
  const folders = [
    "/etc/traefik",
    variable("XDG_CONFIG_HOME") ?? "",
    `${variable("HOME") ?? "/root"}/.config`,
    Config.WorkingDir,
  ];
  const files = [...new Set(folders)].flatMap((it) => ["toml", "yaml", "yml"].map((type) => `${it}/traefik.${type}`));
  const outcomes = await Promise.all(
    files.map((it) => docker("cp", `${Name.slice(1)}:${it}`, "-").then(() => "", String)),
  );
  return outcomes.every((it) => /could not (find|be found)|no such/i.test(it));
}

function hasTraefik({ services }: Model): boolean {
  return Object.entries(services).some(
    ([name, service]) =>
      [name, service.image ?? ""].some((it) => TRAEFIK.test(it)) ||
      service.volumes?.some(({ target }) => /^\/etc\/traefik\b|^\/traefik\.(ya?ml|toml)$/.test(target)) ||
      isConfinable(service),
  );
}

function hasRoutes({ services }: Model): boolean {
  return Object.values(services).some(({ labels = {} }) =>
    Object.keys(labels).some((it) => /^traefik\.(http|tcp|udp)\./i.test(it)),
  );
}

/** The service with a constraint on the containers that its Traefik sees, and with the copy's name of its network. */
function confined(service: ServiceModel, copy: string, inCopy: (network: string) => string): ServiceModel {
  const first = service.command?.findIndex(isSetting) ?? -1;
  const variables = Object.entries(service.environment ?? {});
  const [given, rest] = take(
    "constraints",
    first < 0 ? variables.map(([name, value]) => `${name}=${value ?? ""}`) : (service.command ?? []),
  );
  const [network, kept] = take("network", rest);
  const own = constraintOf(copy);
  const values = Object.entries({
    constraints: given ? `${own} && (${given.replace(PROJECT_CONSTRAINT, () => own)})` : own,
    ...(network && { network: inCopy(network) }),
  });
  // Not at the end, which may follow a stray word, such as the last of `--api.insecure true`.
  if (first >= 0)
    return {
      ...service,
      command: kept.toSpliced(first, 0, ...values.map((it) => `--providers.docker.${it.join("=")}`)),
    };
  const others = variables.filter(([name, value]) => kept.includes(`${name}=${value ?? ""}`));
  const added = values.map(([name, value]) => [`TRAEFIK_PROVIDERS_DOCKER_${name.toUpperCase()}`, value]);
  return { ...service, environment: Object.fromEntries([...others, ...added]) };
}

/** The last value of a setting of the Docker provider among these flags or variables, and the words that remain. */
function take(name: string, words: readonly string[]): [value: string | undefined, rest: string[]] {
  const matches = words.map((it) =>
    new RegExp(`^(?:--?|TRAEFIK_)providers[._]docker[._]${name}(=.*)?$`, "is").exec(it),
  );
  const last = matches.findLastIndex((it) => it !== null);
  const rest = words.filter((_, n) => !matches[n] && !(matches[n - 1] && matches[n - 1]?.[1] === undefined));
  return [last < 0 ? undefined : (matches[last]?.[1]?.slice(1) ?? words[last + 1]), rest];
}

function isSetting(word: string): boolean {
  return /^(--?|TRAEFIK_)providers[._]docker([._=]|$)/i.test(word);
}

function constraintOf(project: string): string {
  return `Label(\`com.docker.compose.project\`,\`${project}\`)`;
}
