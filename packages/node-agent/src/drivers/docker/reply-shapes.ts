// The fields that the driver relies on in each reply of the Docker Engine API. `Engine` checks them for every caller.
import * as v from "valibot";
import * as is from "../../shape.ts";

const names = v.nullish(v.array(is.name));
const address = { IPAddress: v.nullish(is.name), GlobalIPv6Address: v.nullish(is.name) };
const version = v.nullish(is.name);
const figure = v.nullish(is.number);

const CONTAINER = is.object({
  Id: is.id,
  Config: v.nullish(is.object({ Hostname: v.nullish(is.name) })),
  State: is.object({ Running: v.boolean(), ExitCode: is.int32, OOMKilled: v.boolean(), Pid: is.count }),
  NetworkSettings: is.object({ ...address, Networks: v.nullish(is.map(is.object(address))) }),
});
const LISTED_CONTAINER = is.object({ Id: is.id, Names: names, Labels: is.map(v.string()) });
const STATS = is.object({
  memory_stats: is.object({ usage: figure, stats: v.nullish(is.map(is.number)) }),
  cpu_stats: is.object({
    cpu_usage: v.nullish(is.object({ usage_in_kernelmode: figure, usage_in_usermode: figure })),
  }),
});
const EXEC = is.object({ Running: v.boolean(), ExitCode: v.nullish(is.int32), Pid: is.count, ContainerID: is.id });
const IPAM = is.object({ Config: v.nullish(v.array(is.object({ Gateway: v.nullish(is.name) }))) });
const PODMAN = is.object({
  host: is.object({ cgroupVersion: is.name, security: is.object({ rootless: v.boolean() }) }),
  version: is.object({ Version: is.name }),
});

const SHAPES: readonly (readonly [call: RegExp, shape: is.Shape<unknown>])[] = [
  [/^GET \/version$/, is.object({ Version: is.name, ApiVersion: version, MinAPIVersion: version })],
  [/^GET \/libpod\/info$/, PODMAN],
  [/^GET \/info$/, is.object({ OSType: is.name, Runtimes: v.nullish(is.map(v.unknown())) })],
  [/^GET \/networks\/[^/]+$/, is.object({ IPAM: v.nullish(IPAM) })],
  [/^GET \/images\/.+\/json$/, is.object({ Id: is.id, RepoTags: names, RepoDigests: names })],
  [/^GET \/containers\/json$/, v.array(LISTED_CONTAINER)],
  [/^GET \/containers\/.+\/json$/, CONTAINER],
  [/^GET \/containers\/.+\/stats$/, STATS],
  [/^GET \/exec\/.+\/json$/, EXEC],
  [/^POST \/containers\/.+\/wait$/, is.object({ StatusCode: is.number })],
  [/^POST \/containers\/(create|.+\/exec)$/, is.object({ Id: is.id })],
];

/** A call that is not listed accepts any reply, because the driver does not read it. */
export function replyShape(method: string, path: string): is.Shape<unknown> {
  return SHAPES.find(([call]) => call.test(`${method} ${path}`))?.[1] ?? v.unknown();
}
