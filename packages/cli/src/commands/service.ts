import { apiCommand } from "../api/connection.ts";
import { UsageError } from "../command-line.ts";
import { flag } from "../flag.ts";
import { FORMAT_FLAGS, printFormatted } from "../output/formatted.ts";
import { print, shortId, tableOf } from "../output/print.ts";
import { PAGE_FLAGS, pageQuery } from "../shared-flags.ts";

export const list = apiCommand({
  usage: "service list [options]",
  description: "Lists registered services. With -region '*', lists those of all regions.",
  flags: { name: flag.text("NAME", "Show only the service with this name."), ...FORMAT_FLAGS },
  async run({ api, flags }) {
    const namespaces = await api.call("GET /v1/services");
    if (await printFormatted(flags, namespaces, { Services: "ServiceStub" })) return 0;
    const services = namespaces.flatMap(({ Services, ...where }) => Services.map((it) => ({ ...it, ...where })));
    const named = services.filter(({ ServiceName }) => flags.name === undefined || ServiceName === flags.name);
    const listed = tableOf(named, [
      ["Region", (it) => it.Region, api.connection.region === "*"],
      ["Service Name", (it) => it.ServiceName],
      ["Namespace", (it) => it.Namespace, api.connection.namespace === "*"],
      ["Tags", (it) => `[${(it.Tags ?? []).join(",")}]`],
    ]);
    print(named.length === 0 ? "No services found" : listed);
    return 0;
  },
});

export const info = apiCommand({
  usage: "service info [options] SERVICE",
  description: `Lists the registered instances of a service, with their addresses and allocations. With -region '*',
  lists those of all regions.`,
  flags: {
    passing: flag.switch("Show only instances whose checks all pass."),
    nearest: flag.switch("Show only the passing instances in the nearest region that has any."),
    all: flag.switch("Show the instances of all regions, and the last known ones of an unreachable region."),
    verbose: flag.switch("Show full IDs."),
    ...PAGE_FLAGS,
    ...FORMAT_FLAGS,
  },
  async run({ api, flags, names: [name] }) {
    if (name === undefined) throw new UsageError("SERVICE is required");
    const { passing, nearest, all } = flags;
    const places = await api.call("GET /v1/service/{id}", {
      id: name,
      query: { ...pageQuery(flags), passing, nearest, all },
    });
    if (await printFormatted(flags, places, "ServiceRegistration")) return 0;
    if (places.length === 0 && (passing || nearest)) throw new Error(`service "${name}" has no passing instance`);
    if (places.length === 0) throw new Error(`no registrations found for service "${name}"`);
    const listed = tableOf(places, [
      ["Region", (it) => it.Region, api.connection.region === "*" || nearest || all],
      ["Job ID", (it) => it.JobID],
      ["Address", (it) => `${it.Address}:${it.Port}`],
      ["Tags", (it) => `[${(it.Tags ?? []).join(",")}]`],
      ["Node ID", (it) => shortId(it.NodeID, flags.verbose)],
      ["Alloc ID", (it) => shortId(it.AllocID, flags.verbose)],
    ]);
    print(listed);
    return 0;
  },
});

export const remove = apiCommand({
  usage: "service delete [options] SERVICE ID",
  description: 'Deletes one registration of a service. "steppe service info -json" shows the registration IDs.',
  flags: {},
  async run({ api, names }) {
    if (names.length !== 2) throw new UsageError("SERVICE and ID are required");
    await api.call("DELETE /v1/service/{id}", { id: names });
    print("Successfully deleted service registration");
    return 0;
  },
});
