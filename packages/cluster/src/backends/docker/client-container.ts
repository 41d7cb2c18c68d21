// A container on a cluster's network, in which a chaos run executes the user's commands.
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { csvField, dockerLines, inspectAll } from "../../host/docker.ts";
import { until } from "../../until.ts";
import { composeNameOf, INSTRUMENT_LABEL, JOINED_LABELS } from "./emulator/protocol.ts";
import { defaultImages } from "./images.ts";

export interface ClientContainerOptions {
  readonly network: string;
  /** The region or process whose network faults apply to the container. Default: no faults apply. */
  readonly from: string | undefined;
  /** Default: the Steppe image. */
  readonly image: string | undefined;
  /** A directory of this machine, which is mounted at the same path and is the working directory. */
  readonly dir: string | undefined;
}

export interface ClientContainer {
  /** Resolves with the container's name once it runs. Rejects with Docker's error message. */
  readonly started: Promise<string>;
  remove(): Promise<void>;
}

const ATTACH_TIMEOUT_MS = 30_000;

/** The container exits when its standard input closes, so it cannot outlive this process, even after a kill. */
export function startClientContainer({ network, from, image, dir }: ClientContainerOptions): ClientContainer {
  const name = `steppe-client-${randomUUID().slice(0, 8)}`;
  const labels = { cluster: network, region: from?.split("/")[0], process: from?.includes("/") ? from : undefined };
  const args = [
    ...["run", "--rm", "--interactive", "--init", "--no-healthcheck", `--name=${name}`, `--network=${network}`],
    ...(["cluster", "region", "process"] as const).flatMap((it) =>
      labels[it] === undefined ? [] : `--label=${JOINED_LABELS[it]}=${labels[it]}`,
    ),
    `--label=${INSTRUMENT_LABEL}=true`,
    // Run as the current user, so that commands can read the directory, and the user can delete the files they write.
    `--user=${process.getuid?.()}:${process.getgid?.()}`,
    ...mountArguments(dir),
    `--workdir=${dir ?? "/"}`,
    ...["--entrypoint=/bin/sh", "--", image ?? defaultImages().steppe, "-c", "echo; read -r line"],
  ];
  const child = spawn("docker", args, { detached: true });
  child.stdin.on("error", () => undefined);
  const ended = Promise.all([text(child.stderr), once(child, "close")]).then(([reason]) => reason.trim(), String);
  let isRunning = false;
  const started = new Promise<string>((resolve, reject) => {
    child.stdout.on("data", () => {
      isRunning = true;
      resolve(name);
    });
    void ended.then((reason) => reject(new Error(`cannot start a container: ${reason.replace(/\s+/g, " ")}`)));
  });
  return {
    started: started.then(() => untilAttached(name, network)).then(() => name),
    async remove() {
      child.stdin.end();
      // `docker run` may still be pulling the image.
      if (!isRunning) child.kill();
      await ended;
    },
  };
}

/** The arguments of `docker run` that mount a directory of this machine, if any, at the same path. */
export function mountArguments(dir: string | undefined): string[] {
  return dir === undefined ? [] : [`--mount=type=bind,${csvField(`source=${dir}`)},${csvField(`target=${dir}`)}`];
}

/** Waits until the network emulator has attached the container to all networks of the cluster's Compose project. */
async function untilAttached(container: string, network: string): Promise<void> {
  const filter = `--filter=label=com.docker.compose.project=${composeNameOf(network)}`;
  const wanted = await dockerLines("network", "ls", filter, "--format={{.Name}}");
  if (wanted.length === 0) return;
  const isAttached = async (): Promise<boolean> => {
    const [found] = await inspectAll<{ NetworkSettings: { Networks: object } }>([container]);
    // Stop waiting if the container has been removed.
    return found === undefined || wanted.every((it) => Object.hasOwn(found.NetworkSettings.Networks, it));
  };
  await until(`${container} has an address on ${wanted.join(", ")}`, isAttached, { timeoutMs: ATTACH_TIMEOUT_MS });
}
