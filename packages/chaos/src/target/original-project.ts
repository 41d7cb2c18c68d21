// The user's own Compose project, of which the cluster runs a copy, as the Docker engine has it now.
import { type ComposeCopy, dockerLines, isComposeContainer } from "@steppe/cluster";

export interface Original {
  /** Its project names. The user may have started it under another name than the Compose file's. */
  readonly names: readonly string[];
  /** `ports` are the ports of this machine that the container publishes. */
  readonly containers: readonly {
    readonly id: string;
    readonly name: string;
    readonly service: string;
    readonly ports: readonly number[];
  }[];
  readonly volumes: readonly string[];
}

export const PROJECT = "com.docker.compose.project";
export const SERVICE = "com.docker.compose.service";

/** The project of the original's name, and any other that runs the same services from the same directory. */
export async function findOriginal(copy: ComposeCopy): Promise<Original> {
  const labels = [PROJECT, `${PROJECT}.working_dir`, "com.docker.compose.service"].map((it) => `{{.Label "${it}"}}`);
  const list = async (command: readonly string[], ...columns: readonly string[]): Promise<string[][]> => {
    const lines = await dockerLines(...command, `--filter=label=${PROJECT}`, `--format=${columns.join("\t")}`);
    return lines.map((line) => line.split("\t"));
  };
  const [rows, volumes] = await Promise.all([
    list(["ps", "--all", "--no-trunc"], "{{.ID}}", "{{.Names}}", "{{.Ports}}", ...labels),
    list(["volume", "ls"], "{{.Name}}", ...labels.slice(0, 1)),
  ]);
  const all = rows.map(([id = "", known = "", published = "", project = "", directory, service = ""]) => {
    // A linked container is also listed under names such as `app/db`.
    const name = known.split(",").find((it) => !it.includes("/")) ?? known;
    return { id, name, project, directory, service, ports: portsIn(published) };
  });
  const copies = all.filter(({ project }) => project === copy.name);
  const isCopied = ({ directory, service }: (typeof all)[number]): boolean =>
    copies.some((it) => it.directory === directory && it.service === service);
  // Without a directory, a container only inherits the labels of an image that Compose has built.
  const containers = all.filter(
    (it) => it.directory && !isComposeContainer(it.name) && (it.project === copy.original || isCopied(it)),
  );
  const names = [...new Set([copy.original ?? [], ...containers.map(({ project }) => project)].flat())];
  return { names, containers, volumes: volumes.flatMap(([name = "", of = ""]) => (names.includes(of) ? name : [])) };
}

/** Reads a list such as `0.0.0.0:8080->80/tcp, 0.0.0.0:9000-9001->9000-9001/tcp`. */
function portsIn(text: string): number[] {
  return [...text.matchAll(/:(\d+)(?:-(\d+))?->/g)].flatMap(([, first, last = first]) =>
    Array.from({ length: Number(last) - Number(first) + 1 }, (_, n) => Number(first) + n),
  );
}
