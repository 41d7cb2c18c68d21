import { spawn } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:os";
import { callControls } from "@steppe/cluster";
import { UsageError } from "../../command-line.ts";
import { flag } from "../../flag.ts";
import { clusterCommand } from "./arguments.ts";

export const exec = clusterCommand({
  usage: "cluster exec [options] COMMAND [ARGUMENT…]",
  description:
    "Run a program of this machine on the network of a cluster of processes, where it reaches the tasks. Exits with the program's exit code.",
  flags: {
    in: flag.text(
      "NAME",
      "Run it on this node, or on this region's first, and under its faults. Default: outside all faults.",
    ),
  },
  flagsFirst: true,
  maxNames: Number.POSITIVE_INFINITY,
  async run({ folder, flags, names }) {
    if (names.length === 0) throw new UsageError("a command is required");
    const launcher = await callControls<string[]>(
      folder,
      "GET",
      `/v1/command?in=${encodeURIComponent(flags.in ?? "")}`,
    );
    const [command = "", ...args] = [...launcher, ...names];
    const child = spawn(command, args, { stdio: "inherit" });
    // Ignore SIGINT: the terminal sends it to the child too, which decides how to react.
    process.on("SIGINT", () => {}).on("SIGTERM", () => child.kill());
    const [code, signal] = await once(child, "exit");
    return code ?? 128 + constants.signals[signal as NodeJS.Signals];
  },
});
