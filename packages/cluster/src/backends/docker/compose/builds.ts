// The cluster builds a project's images under names of its own, so that each start runs the current code and the user's
// images keep their tags. Whatever names a built image must therefore be pointed at the build instead.
import { existsSync, readFileSync, statSync } from "node:fs";
import { isAbsolute, resolve } from "node:path";
import { decodeUtf8, own } from "@steppe/model";
import { type Build, type Model, mapValues, type ServiceModel } from "./model.ts";

const IMAGE_CONTEXT = "docker-image://";
/** An image or stage after `FROM`, or in the `from=` of a `COPY` or of a `RUN --mount`. */
const SOURCE = /^[ \t]*FROM\s+(?:--\S+\s+)*(\S+)|\bfrom=([^\s,]+)/gim;
const STAGE = /^[ \t]*FROM\s.*\sAS\s+(\S+)/gim;
const DEFAULT_ARGUMENT = /^[ \t]*ARG\s+(\w+)=["']?([^\s"']*)/gim;

/**
 * Gives a `build` to each service that runs an image which another service builds, and makes the builds that start from
 * such an image start from its build.
 */
export function withBuilds(model: Model, warn: (text: string) => void): Model {
  const buildable = mapValues(model.services, (service, name): ServiceModel => {
    const context = service.build?.context ?? "";
    if (service.image === undefined || !isAbsolute(context) || existsSync(context)) return service;
    warn(`The Compose service ${name} runs ${service.image} as it is, since its build context ${context} is missing.`);
    return { ...service, build: undefined };
  });
  const imageOf = (name: string): string => shortForm(own(buildable, name)?.image ?? `${model.name}-${name}`);
  const builderOf = (image: string): string | undefined =>
    Object.keys(buildable).find((name) => own(buildable, name)?.build && imageOf(name) === shortForm(image));
  const linked = mapValues(buildable, (service, name): ServiceModel => {
    // A build that starts from the image which it replaces, as in `FROM postgres` with `image: postgres`, needs the original.
    const baseOf = (image: string) => (shortForm(image) === imageOf(name) ? undefined : builderOf(image));
    return service.build ? { ...service, build: withBases(service.build, baseOf) } : service;
  });
  // A second build, which comes from the cache, keeps the service independent of the order in which services are created.
  const services = mapValues(linked, (service, name): ServiceModel => {
    const builder = service.build ? undefined : own(linked, builderOf(imageOf(name)) ?? "");
    return builder ? { ...service, build: builder.build, platform: builder.platform ?? service.platform } : service;
  });
  return { ...model, services };
}

/** The fields that make a service build `image` and nothing else: no pull, no further tag, and no export of the cache. */
export function builtAs(image: string, { build }: ServiceModel): object | undefined {
  return build && { image, pull_policy: "never", build: { ...build, tags: undefined, cache_to: undefined } };
}

/**
 * `baseOf` returns the service that builds an image, if there is one. A build that starts from such an image needs
 * Docker 23 or later, and a Compose that accepts `service:` in `additional_contexts`.
 */
function withBases(build: Build, baseOf: (image: string) => string | undefined): Build {
  const implied = sourcesOf(build).flatMap((it) => (baseOf(it) ? [[shortForm(it), `${IMAGE_CONTEXT}${it}`]] : []));
  const contexts = mapValues<string, string>({ ...Object.fromEntries(implied), ...build.additional_contexts }, (it) => {
    const base = it.startsWith(IMAGE_CONTEXT) ? baseOf(it.slice(IMAGE_CONTEXT.length)) : undefined;
    return base === undefined ? it : `service:${base}`;
  });
  return Object.keys(contexts).length === 0 ? build : { ...build, additional_contexts: contexts };
}

/** The images that the build's Dockerfile uses. Empty if the Dockerfile is not on this machine. */
function sourcesOf({ context = "", dockerfile = "Dockerfile", dockerfile_inline, args }: Build): string[] {
  const path = resolve(context, dockerfile);
  const isLocal = isAbsolute(context) && statSync(path, { throwIfNoEntry: false })?.isFile();
  const text = dockerfile_inline ?? (isLocal ? decodeUtf8(readFileSync(path), path, { isLenient: true }) : "");
  const defaults = new Map([...text.matchAll(DEFAULT_ARGUMENT)].map(([, name, value]) => [name, value]));
  const stages = [...text.matchAll(STAGE)].map(([, name = ""]) => name.toLowerCase());
  const expand = (_: string, name: string, fallback = ""): string => own(args, name) || defaults.get(name) || fallback;
  return [...text.matchAll(SOURCE)]
    .map(([, base, copied = ""]) => (base ?? copied).replace(/\$\{?(\w+)(?::-([^}]*))?\}?/g, expand))
    .filter((it) => !stages.includes(it.toLowerCase()));
}

/** Docker reads `docker.io/library/shop:latest` as `shop`. */
function shortForm(image: string): string {
  return image.replace(/^((index\.)?docker\.io\/)?(library\/)?|:latest$/g, "");
}
