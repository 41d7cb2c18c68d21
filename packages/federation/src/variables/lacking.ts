// Which of a job's variables a region would lack if it had to run the job. Pure.
import { quote } from "@steppe/model";
import type { JobRoomResponse, JobVariable } from "@steppe/proto";
import { variableKey } from "@steppe/state";

/** A region of the job, and what it has reported. */
export type Reported = { readonly name: string } & Pick<JobRoomResponse, "Used">;

/** One warning per missing variable and region. `named` lists all the job's regions, even those that did not report. */
export function lackingVariables(namespace: string, named: readonly string[], regions: readonly Reported[]): string[] {
  const reports = regions.map(({ name, Used }) => ({
    name,
    used: new Map(Used?.Variables.map((it) => [keyOf(it), it])),
  }));
  const all = new Map(reports.flatMap(({ used }) => [...used]));
  return [...all].flatMap(([key, { Namespace, Path }]) => {
    const having = reports.filter(({ used }) => used.get(key)?.Exists);
    const keepers = having.flatMap(({ name, used }) => [name, ...(used.get(key)?.Regions ?? [])]);
    const isDefault = Namespace === "default";
    const what = `the variable ${quote(Path)}${Namespace === namespace ? "" : ` in namespace ${quote(Namespace)}`}`;
    const options = `${isDefault ? "" : ` -namespace=${Namespace}`} -region=${having[0]?.name ?? named[0]}`;
    const put = `steppe var put${options} -regions=${[...new Set([...named, ...keepers])].join(",")}`;
    const mend =
      having.length === 0
        ? `create it with \`${put} ${Path} KEY=VALUE\``
        : `replicate it with \`steppe var get${options} ${Path} | ${put} -\``;
    return reports.flatMap((it) => {
      if (having.includes(it)) return [];
      const region = `region ${quote(it.name)}`;
      if (!keepers.includes(it.name)) return `${region} lacks ${what}; ${mend}`;
      return `${region} lacks ${what}, which has not arrived there yet; see \`steppe var status${options} ${Path}\``;
    });
  });
}

function keyOf({ Namespace, Path }: JobVariable): string {
  return variableKey(Namespace, Path);
}
