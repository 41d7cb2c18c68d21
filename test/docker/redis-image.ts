import { buildOnSmallImage } from "./small-image.ts";

const FILL = `server=$(command -v redis-server) cli=$(command -v redis-cli)
mkdir bin
cp -L "$server" "$cli" bin
cp -L --parents $(ldd "$server" "$cli" | grep -o '/[^ ]* (' | tr -d '(' | sort -u) .`;

/** Builds an image with this machine's busybox, redis-server and redis-cli. */
export function buildRedisImage(name: string): void {
  buildOnSmallImage(name, FILL, 6379);
}
