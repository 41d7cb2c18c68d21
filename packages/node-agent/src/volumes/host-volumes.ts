// Resolves a task's `volume_mount` blocks to the node's host volumes.
import { own, quote } from "@steppe/model";
import type { Node, Task, TaskGroup } from "@steppe/proto";
import type { Driver, Mount } from "../drivers/driver.ts";
import { interpolate } from "../drivers/interpolate.ts";
import type { PrestartStep } from "../task/prestart.ts";

export interface VolumeStepDeps {
  readonly task: Task;
  readonly group: TaskGroup;
  readonly node: Node;
  readonly driver: Driver | undefined;
  /** The allocation's index in its group, for `per_alloc` volumes. */
  readonly index: number;
}

/** Fails the task if a volume cannot be mounted, because the data that it wrote would not persist. */
export function volumeStep({ task, group, node, driver, index }: VolumeStepDeps): PrestartStep {
  return {
    name: "volumes",
    run: async ({ context }) => {
      const mounts = task.VolumeMounts.map((mount): Mount => {
        const name = interpolate(mount.Volume, context.variables);
        const request = own(group.Volumes, name);
        if (request === undefined)
          throw new Error(`volume_mount refers to volume ${quote(name)}, which the task group does not define`);
        if (request.Type !== "host") throw new Error(`volumes of type ${quote(request.Type)} are not supported`);
        const source = request.PerAlloc ? `${request.Source}[${index}]` : request.Source;
        const volume = own(node.HostVolumes, source);
        if (volume === undefined) throw new Error(`host volume validation error: missing ${source}`);
        return {
          hostPath: volume.Path,
          taskPath: interpolate(mount.Destination, context.variables),
          readOnly: volume.ReadOnly || request.ReadOnly || mount.ReadOnly,
          propagation: mount.PropagationMode || "private",
        };
      });
      if (driver?.filesystem === "host") {
        throw new Error(`task driver ${quote(task.Driver)} for ${quote(task.Name)} does not support host volumes`);
      }
      return { mounts };
    },
  };
}
