// What happens to the containers of a Compose project, as the engine reports it. Polling would miss a quick restart.
import { linesOf } from "./output.ts";
import { spawnGroup } from "./program.ts";
import type { ChaosTarget, ComposeEvent } from "./target.ts";

const COMPOSE_ACTIONS = ["start", "die", "pause", "unpause", "healthy", "unhealthy"] as const;
const FILTERS = ["start", "die", "pause", "unpause", "health_status"].map((it) => `--filter=event=${it}`);
/** `read` ends with this process, however that ends. */
const DOCKER_EVENTS = '(docker events --format "{{json .}}" "$@"; kill 0) & read _; kill 0';

/** The events from `since` on, until the signal aborts or the engine stops reporting. */
export async function* composeEvents(
  target: ChaosTarget,
  since: Date,
  signal: AbortSignal,
): AsyncIterable<ComposeEvent> {
  if (target.composeEvents !== undefined) return yield* target.composeEvents(signal);
  const project = `--filter=label=com.docker.compose.project=${target.networkName}-compose`;
  const command = ["/bin/sh", "-c", DOCKER_EVENTS, "sh", `--since=${since.toISOString()}`, project, ...FILTERS];
  for await (const line of linesOf(spawnGroup(command, undefined, {}, signal).stdout)) {
    const { Action, Actor } = JSON.parse(line.toString());
    const action = COMPOSE_ACTIONS.find((it) => it === Action.replace("health_status: ", ""));
    if (action !== undefined) yield { name: Actor.Attributes.name, action, exitCode: Actor.Attributes.exitCode };
  }
}
