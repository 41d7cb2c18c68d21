// The fields that the driver relies on in each reply of the Docker Engine API. `Engine` checks them for every caller.
import * as is from "../../shape.ts";

const names = is.optional(is.array(is.name));
const address = { IPAddress: is.optional(is.name), GlobalIPv6Address: is.optional(is.name) };
const version = is.optional(is.name);
const figure = is.optional(is.number);

const CONTAINER = is.object({
  Id: is.id,
  Config: is.optional(is.object({ Hostname: is.optional(is.name) })),
  State: is.object({ Running: is.boolean, ExitCode: is.int32, OOMKilled: is.boolean, Pid: is.count }),
  NetworkSettings: is.object({ ...address, Networks: is.optional(is.map(is.object(address))) }),
});
const LISTED_CONTAINER = is.object({ Id: is.id, Names: names, Labels: is.map(is.string), Created: is.number });
const STATS = is.object({
  memory_stats: is.object({ usage: figure, stats: is.optional(is.map(is.number)) }),
  cpu_stats: is.object({
    cpu_usage: is.optional(is.object({ usage_in_kernelmode: figure, usage_in_usermode: figure })),
  }),
});
const EXEC = is.object({ Running: is.boolean, ExitCode: is.optional(is.int32), Pid: is.count, ContainerID: is.id });
const IPAM = is.object({ Config: is.optional(is.array(is.object({ Gateway: is.optional(is.name) }))) });
const PODMAN = is.object({
  host: is.object({ cgroupVersion: is.name, security: is.object({ rootless: is.boolean }) }),
  version: is.object({ Version: is.name }),
});

const SHAPES: readonly (readonly [call: RegExp, shape: is.Shape<unknown>])[] = [
  [/^GET \/version$/, is.object({ Version: is.name, ApiVersion: version, MinAPIVersion: version })],
  [/^GET \/libpod\/info$/, PODMAN],
  [/^GET \/info$/, is.object({ OSType: is.name, Runtimes: is.optional(is.map(is.anything)) })],
  [/^GET \/networks\/[^/]+$/, is.object({ IPAM: is.optional(IPAM) })],
  [/^GET \/images\/.+\/json$/, is.object({ Id: is.id, RepoTags: names, RepoDigests: names })],
  [/^GET \/containers\/json$/, is.array(LISTED_CONTAINER)],
  [/^GET \/containers\/.+\/json$/, CONTAINER],
  [/^GET \/containers\/.+\/stats$/, STATS],
  [/^GET \/exec\/.+\/json$/, EXEC],
  [/^POST \/containers\/.+\/wait$/, is.object({ StatusCode: is.number })],
  [/^POST \/containers\/(create|.+\/exec)$/, is.object({ Id: is.id })],
];

/** A call that is not listed accepts any reply, because the driver does not read it. */
export function replyShape(method: string, path: string): is.Shape<unknown> {
  return SHAPES.find(([call]) => call.test(`${method} ${path}`))?.[1] ?? is.anything;
}
