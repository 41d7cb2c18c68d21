import { to } from "../address.ts";

interface IdLinkProps {
  readonly page: "allocations" | "evaluations" | "clients";
  readonly id: string;
  readonly region: string;
}

/** The start of an ID, as a link to its page. */
export function IdLink({ page, id, region }: IdLinkProps) {
  return (
    <a href={to([page, id], { region })} title={id}>
      <code>{id.slice(0, 8)}</code>
    </a>
  );
}
