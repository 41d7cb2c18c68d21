// The secret values of a Compose project, which reports and error messages must not show. They are read when needed,
// and kept only in memory.
import { isUtf8 } from "node:buffer";
import { createHash } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { posix } from "node:path";
import { text } from "node:stream/consumers";
import { own } from "@steppe/model";
import { inspectAll, streamDocker } from "../../../host/docker.ts";
import { redact } from "../../../logs/redact.ts";
import { inVariable, withParts } from "../../../logs/secret-values.ts";
import { type Model, mapValues, type ServiceModel } from "./model.ts";
import { formatModel } from "./model-text.ts";

/** Container label: the paths of the container's Compose secrets, as a JSON list. */
export const SECRETS_LABEL = "steppe.compose.secrets";
const DIRECTORY = "/run/secrets/";
/** A larger file is data rather than a credential, and would be slow to search for. */
const FILE_BYTES_MAX = 64 * 1024;
const REFERENCE = /"(STEPPE_SECRET_[0-9a-f]{16})"/g;

/** A project that may have been read. */
interface Declared {
  readonly model?: Model;
}

interface Container {
  readonly Id: string;
  readonly Config: { readonly Env: readonly string[] | null; readonly Labels: Readonly<Record<string, string>> };
  readonly Mounts: readonly { readonly Destination: string }[];
}

/**
 * The secrets that these containers were given. The engine is the one source that also knows them for a cluster which
 * was started in another shell, or from files that have changed since.
 */
export async function containerSecrets(names: readonly string[]): Promise<string[]> {
  const secrets = (await inspectAll<Container>(names)).map(async ({ Id, Config, Mounts }) => {
    // The containers of an earlier release have no label.
    const mounted = Mounts.map((it) => it.Destination).filter((it) => it.startsWith(DIRECTORY));
    const paths = new Set<string>([...JSON.parse(Config.Labels[SECRETS_LABEL] ?? "[]"), ...mounted]);
    const values = variablesOf(Config).flatMap(([name, value]) => inVariable(name, value));
    for (const path of paths) values.push(...(await readFiles(`${Id}:${path}`)).flatMap(withParts));
    return values;
  });
  return [...new Set((await Promise.all(secrets)).flat())];
}

/** The secrets that can be read from the project's files, before any container exists. */
export function declaredSecrets(project: Declared | undefined): string[] {
  const { services = {}, secrets = {} } = project?.model ?? {};
  const variables = Object.values(services).flatMap((it) => Object.entries({ ...it.build?.args, ...it.environment }));
  return [
    ...Object.values(secrets).flatMap((it) => withParts(knownValue(it))),
    ...variables.flatMap(([name, value]) => inVariable(name, value ?? "")),
  ];
}

/** The model as a Compose file that may be saved: each secret in a service's variables is a reference to another variable. */
export function formatWithoutSecrets(model: Model): string {
  const services = mapValues(model.services, (service, name) => {
    const hidden = (variables: ServiceModel["environment"]) =>
      variables &&
      mapValues(variables, (value, key) => (inVariable(key, value ?? "").length > 0 ? referenceTo(name, key) : value));
    const { environment, build } = service;
    return { ...service, environment: hidden(environment), build: build && { ...build, args: hidden(build.args) } };
  });
  return formatModel({ ...model, services }).replace(REFERENCE, (_, name) => `"\${${name}:-}"`);
}

/** The variables that such a file refers to, from the containers that Compose created with the real values. */
export async function secretVariables(names: readonly string[]): Promise<Record<string, string>> {
  const entries = (await inspectAll<Container>(names)).flatMap(({ Config }) =>
    variablesOf(Config)
      .filter(([key, value]) => inVariable(key, value).length > 0)
      .map(([key, value]) => [referenceTo(Config.Labels["com.docker.compose.service"] ?? "", key), value]),
  );
  return Object.fromEntries(entries);
}

/** Rejects with the error of a failed start, whose message quotes the output of services and builds, without secrets. */
export async function rejectMasked(error: unknown, containers: Promise<string[]>, project?: Declared): Promise<never> {
  if (!(error instanceof Error)) throw error;
  // If the engine does not respond, its own failure is the error to report.
  const given = await containers.then(containerSecrets).catch(() => []);
  const message = redact(error.message, [...declaredSecrets(project), ...given]);
  throw message === error.message ? error : new Error(message);
}

/** The value of `SECRETS_LABEL`. Undefined for a service without secrets. */
export function secretPaths({ secrets = [] }: ServiceModel): string | undefined {
  const paths = secrets.map(({ source, target = source }) => posix.resolve(DIRECTORY, target));
  return paths.length === 0 ? undefined : JSON.stringify(paths);
}

/** Empty if the value is not known here, as that of a variable in `.env` is not. */
function knownValue({ file, environment = "" }: NonNullable<Model["secrets"]>[string]): string {
  if (file === undefined) return own(process.env, environment) ?? "";
  try {
    const stats = statSync(file);
    return stats.isFile() && stats.size <= FILE_BYTES_MAX ? textOf(readFileSync(file)) : "";
  } catch {
    // The engine may be able to read a file that this user cannot.
    return "";
  }
}

/** A hash, because the names of services and variables may have characters that Compose does not interpolate. */
function referenceTo(service: string, variable: string): string {
  return `STEPPE_SECRET_${createHash("sha256").update(`${service}/${variable}`).digest("hex").slice(0, 16)}`;
}

function variablesOf({ Env }: Container["Config"]): [name: string, value: string][] {
  return (Env ?? []).map((it) => [it.split("=", 1)[0] ?? "", it.replace(/^[^=]*=?/, "")]);
}

/** The text of the file at `CONTAINER:PATH`, or of each file below it. The container may be down. */
async function readFiles(source: string): Promise<string[]> {
  const { Parser } = await import("tar");
  const files: Promise<string>[] = [];
  const parser = new Parser({
    onReadEntry(entry) {
      if (entry.type === "File" && entry.size <= FILE_BYTES_MAX) files.push(entry.concat().then(textOf));
      else entry.resume();
    },
  });
  let message = "";
  const code = await streamDocker({}, ["cp", source, "-"], async ({ stdout, stderr }) => {
    const errors = text(stderr).catch(() => "");
    for await (const chunk of stdout) parser.write(chunk);
    message = await errors;
  });
  // Compose writes a secret from the environment only when it starts the container.
  if (code !== 0 && !/could not find the file|no such container/i.test(message))
    throw new Error(`cannot read the secret ${source}, to mask it: ${message.trim()}`);
  return await Promise.all(files);
}

function textOf(bytes: Buffer): string {
  return isUtf8(bytes) ? bytes.toString() : "";
}
