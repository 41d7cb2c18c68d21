// Steppe writes a destination `alloc/x` to the directory that the allocation's tasks share. Nomad does so only for a
// task in a chroot, and otherwise writes below the task's own directory. A symlink makes both paths work.
import { symlinkSync } from "node:fs";
import { relative } from "node:path";
import type { Task } from "@steppe/proto";
import { unlessMissing } from "@steppe/runtime/unless-missing";
import { pinInside } from "../../inside-dir.ts";
import type { PrestartStep } from "../prestart.ts";

export function writesBelowAlloc({ Templates, Artifacts, Identity, Identities }: Task): boolean {
  const destinations = [
    ...Templates.map((it) => it.DestPath),
    ...Artifacts.map((it) => it.RelativeDest),
    ...[Identity, ...Identities].map((it) => it?.Filepath),
  ];
  return destinations.some((it) => /^(\.?\/)*alloc(\/|$)/.test(it ?? ""));
}

export const sharedLinkStep: PrestartStep = {
  name: "shared_link",
  async run({ context: { taskDir, sharedDir } }) {
    using dir = pinInside(taskDir, taskDir);
    using existing = unlessMissing(() => dir.child("alloc"));
    if (existing === undefined) symlinkSync(relative(taskDir, sharedDir), dir.entry("alloc"));
    return {};
  },
};
