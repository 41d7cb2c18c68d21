// What every page says when the agent that serves it is lost, or has been replaced.
import { agentLostSince } from "../api/region-states.ts";
import { about, readAbout } from "../api/regions.ts";
import { useLoaded } from "../api/use-loaded.ts";
import { At } from "./times.tsx";

export function AgentNotice() {
  const lostMs = agentLostSince.value;
  const { value: agent } = useLoaded(`agent ${lostMs}`, async () => lostMs === undefined && (await readAbout()));
  if (lostMs !== undefined) {
    return (
      <p class="agent-notice lost" role="alert">
        <strong>This page is out of date.</strong> Its agent, {location.host}, has not answered since{" "}
        <At ns={lostMs * 1e6} />. Reconnecting …
      </p>
    );
  }
  // The page's code and its content security policy belong to the earlier agent.
  if (!agent || JSON.stringify(agent) === JSON.stringify(about.value)) return null;
  return (
    <p class="agent-notice" role="alert">
      The agent at {location.host} has changed since this page was loaded.{" "}
      <button type="button" onClick={() => location.reload()}>
        Reload
      </button>
    </p>
  );
}

/** In place of the whole UI, which cannot start without its agent. */
export function NoAgent() {
  return (
    <p class="agent-notice" role="alert">
      The Steppe UI cannot start: its agent, {location.host}, does not answer. Retrying …
    </p>
  );
}
