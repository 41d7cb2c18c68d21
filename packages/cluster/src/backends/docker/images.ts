import { createInterface } from "node:readline";
import { deployPath } from "../../host/command.ts";
import { docker, LONG, streamDocker } from "../../host/docker.ts";
import type { ClusterOptions } from "../../topology/options.ts";
import { type Plan, withRole } from "./plan.ts";

/** How many lines of output the error for a failed build or pull includes. */
const LAST_LINES = 12;

type Progress = Pick<ClusterOptions, "onProgress" | "signal">;

/** The default names match `deploy/compose.yaml`. */
export function defaultImages(): { readonly steppe: string; readonly nats: string } {
  return { steppe: process.env.STEPPE_IMAGE || "steppe:dev", nats: process.env.STEPPE_NATS_IMAGE || "steppe-nats:dev" };
}

export function imagesOf(plan: Plan): string[] {
  const { steppe, nats } = defaultImages();
  return [plan.image ?? steppe, ...(withRole(plan, "nats").length > 0 ? [nats] : [])];
}

/** If the image is missing, builds it (a default image) or pulls it (any other image). */
export async function ensureImage(image: string, progress: Progress): Promise<void> {
  if (await docker("image", "inspect", "--format={{.Id}}", "--", image).catch(() => "")) return;
  const source = sourceOf(image);
  progress.onProgress?.(`${source ? "Building" : "Pulling"} the image ${image}`);
  const failure = await runVisibly(source ? ["build", `--tag=${image}`, ...source] : ["pull", "--", image], progress);
  if (failure === undefined) return;
  const advice = source ? `\nWithout a registry, ${deployPath("local-base/build.sh")} builds it from local files.` : "";
  throw new Error(`could not ${source ? "build" : "pull"} the image ${image}:\n${failure}${advice}`);
}

function sourceOf(image: string): string[] | undefined {
  const { steppe, nats } = defaultImages();
  const base = (variable: "NODE_IMAGE" | "NATS_IMAGE") => (process.env[variable] ? [`--build-arg=${variable}`] : []);
  if (image === steppe) return [...base("NODE_IMAGE"), `--file=${deployPath("Dockerfile")}`, deployPath("..")];
  return image === nats ? [...base("NATS_IMAGE"), deployPath("nats")] : undefined;
}

/** Runs `docker` and reports its progress. Resolves with the last lines of output on failure, or else undefined. */
async function runVisibly(args: readonly string[], { onProgress, signal }: Progress): Promise<string | undefined> {
  const lines: string[] = [];
  const onLine = (line: string): void => {
    lines.push(line);
    // Matches the progress lines of the classic builder, BuildKit and `docker pull`.
    if (/^Step \d|^#\d+ \[.*\d\]|: Pull complete$/.test(line)) onProgress?.(`  ${line.slice(0, 100)}`);
  };
  const code = await streamDocker({ ...LONG, signal }, args, ({ stdout, stderr }) => {
    for (const input of [stdout, stderr]) createInterface({ input }).on("line", onLine);
  });
  return code === 0 ? undefined : lines.slice(-LAST_LINES).join("\n");
}
