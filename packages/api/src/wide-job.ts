import type { Job } from "@steppe/proto";

/** A job with at least this many groups takes over 10 ms to parse or encode. */
const WIDE_GROUPS = 256;

export const isWide = ({ TaskGroups }: Job): boolean => TaskGroups.length >= WIDE_GROUPS;
