const LIST = new Intl.ListFormat("en-GB");

/** `us, eu and ap` */
export function listed(names: readonly string[]): string {
  return LIST.format(names);
}
