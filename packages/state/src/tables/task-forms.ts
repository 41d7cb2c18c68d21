import { type BoundedCache, boundedCache, setOwn } from "@steppe/model";
import type { TaskEvent, TaskState } from "@steppe/proto";
import { packTimes, unpackTimes } from "./packed-times.ts";

export type TaskStates = Readonly<Record<string, TaskState>>;

/**
 * An allocation's task states, split in two to save memory. `form` is the states with each timestamp replaced by a flag
 * (0 unset, 1 set), and is shared between allocations. `times` holds the timestamps, in the form's order. Task events
 * make up most of a report, and differ between allocations in little but their timestamps.
 */
export interface PackedTasks {
  readonly form: TaskStates;
  /** Undefined for no timestamps, the number itself for one, and the result of `packTimes` for more. */
  readonly times: number | string | undefined;
}

export const NO_TASKS: TaskStates = Object.freeze({});

/** Packs task states and interns their forms. Eviction is safe, since allocations refer to their forms directly. */
export class TaskForms {
  readonly #forms: BoundedCache<TaskStates> = boundedCache(FORMS_BYTES_MAX);

  pack(states: TaskStates): PackedTasks {
    const times: number[] = [];
    const form: Record<string, TaskState> = {};
    let isEmpty = true;
    for (const [task, state] of Object.entries(states)) {
      setOwn(
        form,
        task,
        mapTimes(state, (time) => {
          if (time === 0) return 0;
          times.push(time);
          return 1;
        }),
      );
      isEmpty = false;
    }
    if (isEmpty) return { form: NO_TASKS, times: undefined };
    return { form: this.#shared(form), times: times.length > 1 ? packTimes(times) : times[0] };
  }

  #shared(form: TaskStates): TaskStates {
    const key = JSON.stringify(form);
    const known = this.#forms.get(key);
    if (known !== undefined) return known;
    this.#forms.set(key, form);
    return form;
  }
}

/** Rebuilds the task states as they were reported. */
export function unpackTasks({ form, times }: PackedTasks): TaskStates {
  if (times === undefined) return form;
  let at = 0;
  const unpacked = typeof times === "number" ? [times] : unpackTimes(times);
  const next = (mark: number) => (mark === 0 ? 0 : (unpacked[at++] as number));
  return Object.fromEntries(Object.entries(form).map(([task, state]) => [task, mapTimes(state, next)]));
}

function mapTimes(state: TaskState, map: (time: number) => number): TaskState {
  return {
    ...state,
    LastRestart: map(state.LastRestart),
    StartedAt: map(state.StartedAt),
    FinishedAt: map(state.FinishedAt),
    Events: state.Events.map((event): TaskEvent => ({ ...event, Time: map(event.Time) })),
  };
}

/** The size of the form cache. A form takes a few kilobytes, and each distinct exit code or delay makes a new form. */
const FORMS_BYTES_MAX = 8 * 2 ** 20;
