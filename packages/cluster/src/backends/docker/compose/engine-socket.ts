// The engine's socket leads to the user's own containers, and cannot be copied. So the user has to share it by name.
import type { ServiceModel } from "./model.ts";

/** The socket's name in `-compose-mounts`, wherever the socket is. */
export const ENGINE_MOUNT = "docker.sock";
export const SHARE_ENGINE = `-compose-mounts ${ENGINE_MOUNT}=shared`;

export function hasEngine({ use_api_socket = false, volumes = [] }: ServiceModel): boolean {
  const paths = volumes.flatMap(({ source = "", target }) => [source, target]);
  const hasRun = volumes.some(({ source = "" }) => /^(\/var)?\/run\/?$/.test(source));
  return use_api_socket || hasRun || paths.some((it) => /\/(docker|podman)\.sock/.test(it));
}
