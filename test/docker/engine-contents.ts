import { docker } from "./sleepers.ts";

/** The names of the engine's containers, volumes and networks. */
export function engineContents(): string[] {
  const lists = [
    docker("ps", "--all", "--format={{.Names}}"),
    docker("volume", "ls", "--format={{.Name}}"),
    docker("network", "ls", "--format={{.Name}}"),
  ];
  return lists.flatMap((list) => list.split("\n")).filter((name) => name !== "");
}
