import { OPERATIONS } from "@steppe/cluster/operations";
import { perform } from "../api/faults.ts";
import { Action } from "./action.tsx";

interface ReviveProps {
  readonly target: string;
  readonly name?: string;
  readonly state: string;
}

export function Revive({ target, name = target, state }: ReviveProps) {
  const isStalled = OPERATIONS.resume.states?.some((it) => it === state);
  const verb = isStalled ? "Resume" : "Restart";
  return (
    <Action
      label={`${verb} ${name}`}
      disabled={state === "starting"}
      run={() => perform({ kind: isStalled ? "resume" : "restart", target })}
    >
      {verb}
    </Action>
  );
}
