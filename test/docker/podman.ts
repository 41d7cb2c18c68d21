import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Process } from "../support/process.ts";

/** Starts a Podman service with its own storage, and without systemd. */
export function startPodman(folder: string, socket: string): Process {
  const file = join(folder, "containers.conf");
  writeFileSync(
    file,
    '[containers]\ndefault_ulimits = []\n[engine]\nruntime = "runc"\ncgroup_manager = "cgroupfs"\nevents_logger = "file"\n',
  );
  const places = ["root", "runroot", "tmpdir"].map((it) => `--${it}=${join(folder, it)}`);
  const args = [...places, "--storage-driver=vfs", "system", "service", "--time=0", socket];
  return new Process("podman", "podman", args, { env: { CONTAINERS_CONF: file } });
}
