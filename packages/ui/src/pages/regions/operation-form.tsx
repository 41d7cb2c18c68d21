import { useSignal } from "@preact/signals";
import type { ClusterStatus } from "@steppe/cluster";
import {
  OPERATIONS,
  type OperationKind,
  type Parameter,
  parseOperation,
  VALUE_TYPES,
} from "@steppe/cluster/operations";
import { perform, underWay } from "../../api/faults.ts";
import { targetsOf } from "../../compose.ts";
import { Action } from "../../parts/action.tsx";
import { WithCode } from "../../parts/with-code.tsx";

/** Any operation that the cluster can do. It builds a command line, so it accepts and refuses what the command does. */
export function OperationForm({ status }: { readonly status: ClusterStatus }) {
  const chosen = useSignal<OperationKind>("crash");
  const entered = useSignal<ReadonlyMap<string, string>>(new Map());
  const kind = chosen.value;
  const { group, summary, parameters, isDestructive, counterpart } = OPERATIONS[kind];
  const fields = parameters.map((parameter, n) => {
    const choices = choicesOf(status, kind, parameter);
    const text = entered.value.get(parameter.field) ?? "";
    // By position, so that the two ends of a link start out different.
    return { parameter, choices, text: choices === undefined || choices.includes(text) ? text : (choices[n] ?? "") };
  });
  const words = [kind, ...fields.flatMap(({ parameter, text }) => wordsOf(parameter, text.trim()))];
  const line = words.join(" ");
  const groups = Map.groupBy(status.operations, (it) => OPERATIONS[it].group);
  return (
    <fieldset class="operation" aria-label="Run an operation" disabled={underWay.value.length > 0}>
      <div class="buttons">
        <select
          aria-label="Operation"
          value={kind}
          onChange={({ currentTarget }) => {
            chosen.value = currentTarget.value as OperationKind;
            entered.value = new Map([["target", entered.value.get("target") ?? ""]]);
          }}
        >
          {[...groups].map(([group, kinds]) => (
            <optgroup key={group} label={group}>
              {kinds.map((it) => (
                <option key={it}>{it}</option>
              ))}
            </optgroup>
          ))}
        </select>
        {summary}
      </div>
      {counterpart && (
        <p role="note">
          <code>{kind}</code> does not affect tasks. To test a service, use <code>{counterpart}</code>.
        </p>
      )}
      {fields.map((it) => (
        <Field
          key={`${kind} ${it.parameter.field}`}
          {...it}
          set={(text) => (entered.value = new Map(entered.value).set(it.parameter.field, text))}
        />
      ))}
      <p class="faint mono">steppe cluster {line}</p>
      {/* The key withdraws a question or a refusal when the operation changes. */}
      <Action
        key={line}
        tone={group === "Recovery" ? "main" : "danger"}
        {...(isDestructive && { confirm: `Run "${line}"? This destroys data and cannot be undone.` })}
        run={() => perform(parseOperation(words))}
      >
        Apply
      </Action>
    </fieldset>
  );
}

/** Undefined where the value is typed. */
function choicesOf(status: ClusterStatus, kind: OperationKind, parameter: Parameter): string[] | undefined {
  const { regions, composeServices = [] } = status;
  if (parameter.type !== "name") return undefined;
  if (OPERATIONS[kind].scope === "region") return regions.map(({ name }) => name);
  const parts = regions
    .flatMap((it) => it.parts)
    .filter(({ role }) => OPERATIONS[kind].roles?.some((it) => it === role) ?? true);
  return [
    ...(parameter.isRequired ? [] : [""]),
    ...regions.map(({ name }) => name),
    ...(OPERATIONS[kind].takesServices ? targetsOf(composeServices) : []),
    ...parts.map(({ id }) => id),
  ];
}

function wordsOf({ flag, type }: Parameter, text: string): string[] {
  if (text === "") return [];
  if (flag === undefined) return [text];
  return type === "switch" ? [`-${flag}`] : [`-${flag}`, text];
}

interface FieldProps {
  readonly parameter: Parameter;
  readonly choices: readonly string[] | undefined;
  /** Empty: not given. */
  readonly text: string;
  readonly set: (text: string) => void;
}

function Field(props: FieldProps) {
  const { field, flag = field, help } = props.parameter;
  const id = `parameter-${field}`;
  return (
    <div class="parameter">
      <label for={id}>{flag}</label>
      <Input id={id} {...props} />
      <span id={`${id}-help`} class="faint">
        <WithCode text={help} />
      </span>
    </div>
  );
}

function Input({ id, parameter: { type, isRequired }, choices, text, set }: FieldProps & { readonly id: string }) {
  const shared = { id, required: isRequired, "aria-describedby": `${id}-help` };
  if (choices !== undefined) {
    return (
      <select {...shared} value={text} onChange={({ currentTarget }) => set(currentTarget.value)}>
        {choices.map((it) => (
          <option key={it} value={it}>
            {it || "(all)"}
          </option>
        ))}
      </select>
    );
  }
  if (type === "switch") {
    return <input {...shared} type="checkbox" checked={text !== ""} onChange={() => set(text === "" ? "true" : "")} />;
  }
  // A bare "80ms" would pass for a default.
  const placeholder = VALUE_TYPES[type].placeholder.replace(/^\d/, "e.g. $&");
  return (
    <input
      {...shared}
      value={text}
      placeholder={placeholder}
      spellcheck={false}
      autocapitalize="off"
      onInput={(it) => set(it.currentTarget.value)}
    />
  );
}
