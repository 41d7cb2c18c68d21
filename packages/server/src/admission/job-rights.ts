import { type CallerAccess, own } from "@steppe/model";
import type { Job } from "@steppe/proto";

type Right = readonly [scope: string, name: string, ...anyOf: string[]];

/**
 * Throws `permission-denied` unless the caller may use the job's volumes and plugins. Skips permissions that `granted`,
 * an already registered job, also needs, because they were checked when that job was submitted.
 */
export function requireJobRights(access: CallerAccess, job: Job, granted?: Job): void {
  const checked = new Set(granted && [...rightsOf(granted)].map((it) => JSON.stringify(it)));
  for (const right of rightsOf(job)) if (!checked.has(JSON.stringify(right))) access.require(...right);
}

function* rightsOf({ Namespace, TaskGroups }: Job): Generator<Right> {
  for (const { Volumes, Tasks } of TaskGroups) {
    for (const { Type, Source, ReadOnly } of Object.values(Volumes)) {
      if (Type === "host") {
        if (!ReadOnly) yield ["host_volume", Source, "mount-readwrite"];
        yield ["host_volume", Source, "mount-readonly", "mount-readwrite"];
      } else if (Type === "csi") {
        yield ["namespace", Namespace, "csi-mount-volume"];
        yield ["plugin", "", "read"];
      }
    }
    for (const { VolumeMounts, CSIPluginConfig } of Tasks) {
      if (CSIPluginConfig !== undefined) yield ["namespace", Namespace, "csi-register-plugin"];
      for (const { Volume = "", PropagationMode } of VolumeMounts) {
        // A bidirectional mount can change the host's mounts even if the volume is read-only.
        const volume = PropagationMode === "bidirectional" ? own(Volumes, Volume) : undefined;
        if (volume !== undefined) yield ["host_volume", volume.Source, "mount-readwrite"];
      }
    }
  }
}
