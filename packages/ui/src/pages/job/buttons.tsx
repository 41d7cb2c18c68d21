// Start, stop, purge and restart. Each says which regions it reaches.
import type { JobRegions, JobStatusesJob } from "@steppe/api-client";
import { counted } from "@steppe/model/text";
import type { JobName } from "../../address.ts";
import { restartAll, startAgain, stop } from "../../api/job.ts";
import { isDark } from "../../api/read.ts";
import { listed } from "../../listed.ts";
import { homeOf, liveRegions, namesOf } from "../../multiregion.ts";
import { Action } from "../../parts/action.tsx";
import { placeText } from "../../place.ts";
import { globalQuestion, inAllRegions, onlyIn } from "./reach.ts";

interface Props {
  readonly name: JobName;
  readonly reload: () => void;
}

interface ButtonsProps extends Props {
  readonly status: JobStatusesJob | undefined;
  readonly overall: JobRegions | undefined;
}

export function Buttons({ status, overall, ...props }: ButtonsProps) {
  const home = overall && homeOf(overall, props.name.region);
  if (overall && home) return <InSeveralRegions {...props} job={overall} home={home} />;
  if (status && !overall && !isDark(props.name.region)) return <InOneRegion {...props} status={status} />;
  return <span class="faint">read-only</span>;
}

function InOneRegion({ name, status: { Stop, Allocs }, reload }: Props & { readonly status: JobStatusesJob }) {
  const [id, where] = [name.id, placeText(name)];
  const running = (Allocs ?? []).filter(({ ClientStatus }) => ClientStatus === "running").length;
  return Stop ? (
    <span key="stopped" class="buttons">
      <Action tone="main" confirm={`Start ${id} in ${where}?`} run={() => startAgain(name).then(reload)}>
        Start
      </Action>
      <Action
        tone="danger"
        confirm={`Purge ${id} and all its versions in ${where}? This cannot be undone.`}
        run={() => stop(name, { purge: true }).then(reload)}
      >
        Purge
      </Action>
    </span>
  ) : (
    <span key="running" class="buttons">
      <Action
        run={() => restartAll(name).then(reload)}
        confirm={`Restart ${counted(running, "allocation")} of ${id} in ${where}, one at a time?`}
        disabled={running === 0}
      >
        Restart all
      </Action>
      <Action tone="danger" confirm={`Stop ${id} in ${where}?`} run={() => stop(name, {}).then(reload)}>
        Stop
      </Action>
    </span>
  );
}

/** `home`: the region that takes a global write. */
function InSeveralRegions({ name, job, home, reload }: Props & { readonly job: JobRegions; readonly home: string }) {
  const subject = `${name.id} in namespace ${name.namespace}`;
  const live = liveRegions(job);
  const running = namesOf(live.filter(({ Running }) => Running > 0));
  const started = namesOf(live.filter(({ Job }) => Job?.Status !== "stopped"));
  const stopped = live.filter(({ Job }) => Job?.Status === "stopped");
  // A start undoes a stop as a whole, so after a global one no region can be started alone.
  const stoppedAlone = namesOf(stopped.filter(({ Differences }) => Differences?.length));
  const isStopped = job.Status === "stopped";
  const inTurn = async (regions: readonly string[], act: (name: JobName) => Promise<unknown>) => {
    for (const region of regions) await act({ ...name, region });
    reload();
  };
  /** For what the API does in one region at a time, and so only in those that respond. */
  const eachOrOne = (regions: readonly string[], act: (name: JobName) => Promise<unknown>) => [
    ...(regions.length > 1 ? [{ label: `In ${listed(regions)}`, run: () => inTurn(regions, act) }] : []),
    ...onlyIn(regions, (region) => inTurn([region], act)),
  ];
  const stops = (regions: readonly string[], purge: boolean) => ({
    all: inAllRegions(job, () => inTurn([home], (it) => stop(it, { purge, global: true }))),
    one: onlyIn(regions, (region) => inTurn([region], (it) => stop(it, { purge }))),
  });
  const [stopping, purging] = [stops(started, false), stops(namesOf(stopped), true)];
  return (
    <span class="buttons">
      {stopped.length > 0 && (
        <Action
          key="start"
          tone="main"
          confirm={stoppedAlone.length > 0 ? `Start ${subject}?` : globalQuestion(`Start ${subject}`, job)}
          run={
            stoppedAlone.length > 0
              ? eachOrOne(stoppedAlone, startAgain)
              : [inAllRegions(job, () => inTurn(namesOf(stopped), startAgain))]
          }
        >
          Start
        </Action>
      )}
      {isStopped ? (
        <Action
          key="purge"
          tone="danger"
          confirm={`${globalQuestion(`Purge ${subject}, with all its versions`, job)} This cannot be undone.`}
          run={[purging.all, ...purging.one]}
        >
          Purge
        </Action>
      ) : (
        <>
          <Action
            confirm={`Restart the allocations of ${subject}, one at a time?`}
            run={eachOrOne(running, restartAll)}
            disabled={running.length === 0}
          >
            Restart all
          </Action>
          <Action tone="danger" confirm={globalQuestion(`Stop ${subject}`, job)} run={[stopping.all, ...stopping.one]}>
            Stop
          </Action>
        </>
      )}
    </span>
  );
}
