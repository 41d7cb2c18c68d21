import { address, type JobName } from "../address.ts";
import { useTrace } from "../api/use-trace.ts";
import { Waterfall } from "../parts/waterfall.tsx";

export function Trace() {
  const [, id = ""] = address.value.path;
  return (
    <>
      <h1>Trace {id.slice(0, 8)}</h1>
      <Waterfall key={id} trace={useTrace({ of: "trace", id })} title="Steps" withJob />
    </>
  );
}

export function JobTrace({ name }: { readonly name: JobName }) {
  return <Waterfall trace={useTrace({ of: "job", ...name }, name.id)} title="Last change" />;
}
