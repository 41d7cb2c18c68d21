import { type JobName, toJob } from "../address.ts";

/** A job in a list. Jobs of several namespaces may have one name. */
export function JobLink({ name, text = name.id }: { readonly name: JobName; readonly text?: string }) {
  return (
    <>
      <a href={toJob(name)}>{text}</a>
      {name.namespace !== "default" && <span class="faint"> {name.namespace}</span>}
    </>
  );
}
