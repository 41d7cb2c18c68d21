// docs/reference/client-methods.md, from the declarations of the routes.
import { type DescribedRoute, describeRoutes } from "../../packages/http/src/openapi/describe.ts";
import { ROUTES } from "../../packages/http/src/routes.ts";
import { NOMAD_VERSION } from "../../test/nomad-parity/systems.ts";

const INTRO = `# Client methods

The methods of [the TypeScript client](../using/client.md) that call one route each. \`client.call\` takes these routes too.

| column | meaning |
| --- | --- |
| method | Its arguments, before the options. |
| also | \`watch\` yields each change, and \`pages\` one page after another. Every method has \`reply\`, for the response's headers. |
| Nomad | Whether Nomad ${NOMAD_VERSION} has the route. |

This page is generated from the routes' declarations by \`npm run docs\`.
`;

export function clientMethodsPage(): string {
  const named = describeRoutes(ROUTES).described.filter(({ route }) => route.name !== undefined);
  const groups = [...Map.groupBy(named, ({ route }) => route.name?.split(".")[0] ?? "")];
  const sections = groups.sort(([a], [b]) => (a < b ? -1 : 1)).map(([group, routes]) => section(group, routes));
  return [INTRO, ...sections].join("\n");
}

function section(group: string, routes: readonly DescribedRoute[]): string {
  const head = ["method", "route", "also", "Nomad", "purpose"];
  const rows = [head, head.map(() => "---"), ...routes.map(cellsOf)];
  return [`## ${group}`, "", ...rows.map((cells) => `| ${cells.join(" | ")} |`), ""].join("\n");
}

function cellsOf({ route, methods, path, body, isBlocking, isPaged }: DescribedRoute): string[] {
  const args = [path.includes("{id}") && "id", body && "body"].filter(Boolean);
  return [
    `\`${route.name}(${args.join(", ")})\``,
    `\`${methods[0]} ${path}\``,
    [isBlocking && "`watch`", isPaged && "`pages`"].filter(Boolean).join(", "),
    route.isSteppeOnly ? "no" : "yes",
    route.summary.replaceAll(/[<|*]/g, "\\$&"),
  ];
}
