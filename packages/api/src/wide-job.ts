import type { Job } from "@steppe/proto";

/** From so many groups on, it takes over 10 ms to read or encode a job. */
const WIDE_GROUPS = 256;

export const isWide = ({ TaskGroups }: Job): boolean => TaskGroups.length >= WIDE_GROUPS;
