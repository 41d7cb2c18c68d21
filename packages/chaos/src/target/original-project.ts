// The user's own Compose project, of which the cluster runs a copy, as the Docker engine has it now.
import { type ComposeCopy, dockerLines, isComposeContainer } from "@steppe/cluster";

export interface Original {
  /** Its project names. The user may have started it under another name than the Compose file's. */
  readonly names: readonly string[];
  /** The ports of this machine that its running containers publish. */
  readonly ports: readonly { readonly port: number; readonly container: string }[];
}

export const PROJECT = "com.docker.compose.project";
export const SERVICE = "com.docker.compose.service";

/** The project of the original's name, and any other that runs the same services from the same directory. */
export async function findOriginal(copy: ComposeCopy): Promise<Original> {
  const labels = [PROJECT, `${PROJECT}.working_dir`, SERVICE].map((it) => `{{.Label "${it}"}}`);
  const format = ["{{.Names}}", "{{.Ports}}", ...labels].join("\t");
  const all = (await dockerLines("ps", "--all", `--filter=label=${PROJECT}`, `--format=${format}`)).map((line) => {
    const [name = "", published = "", project = "", directory, service] = line.split("\t");
    return { name, published, project, directory, service };
  });
  const copies = all.filter(({ project }) => project === copy.name);
  const isCopied = ({ directory, service }: (typeof all)[number]): boolean =>
    copies.some((it) => it.directory === directory && it.service === service);
  // Without a directory, a container only inherits the labels of an image that Compose has built.
  const containers = all.filter(
    (it) => it.directory && !isComposeContainer(it.name) && (it.project === copy.original || isCopied(it)),
  );
  return {
    names: [...new Set([copy.original ?? [], ...containers.map(({ project }) => project)].flat())],
    ports: containers.flatMap(({ name, published }) => portsIn(published).map((port) => ({ port, container: name }))),
  };
}

/** Reads a list such as `0.0.0.0:8080->80/tcp, 0.0.0.0:9000-9001->9000-9001/tcp`. */
function portsIn(text: string): number[] {
  return [...text.matchAll(/:(\d+)(?:-(\d+))?->/g)].flatMap(([, first, last = first]) =>
    Array.from({ length: Number(last) - Number(first) + 1 }, (_, n) => Number(first) + n),
  );
}
