/** Where a write goes. Nodes and regions are in no namespace. */
export interface Place {
  readonly region: string;
  readonly namespace?: string;
}

/** `eu, namespace prod`. Every write says this before it is made. */
export function placeText({ region, namespace }: Place): string {
  return namespace === undefined ? region : `${region}, namespace ${namespace}`;
}
