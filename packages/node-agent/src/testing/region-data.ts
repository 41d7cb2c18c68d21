// A test double of a region's variables and services. Like a real server, it supports blocking queries.
import { AnsweringRegions, QueryMeta, type QueryOptions, ServiceRegistration, Variable } from "@steppe/proto";
import type { RegionReads } from "../template/queries.ts";

export interface RegionData {
  readonly reads: RegionReads;
  /** Passing undefined deletes the variable. */
  setVariable(path: string, items: Readonly<Record<string, string>> | undefined): void;
  /** `regions` is the metadata that an all-region lookup returns. */
  setServices(registrations: readonly Partial<ServiceRegistration>[], regions?: Partial<AnsweringRegions>): void;
  /** The IDs of the instances whose checks fail. */
  failing: readonly string[];
  /** While this is set, every new query rejects with it. */
  failure: Error | undefined;
  /** The number of blocked queries. */
  waiting(): number;
}

export function createRegionData(): RegionData {
  const variables = new Map<string, Variable>();
  let registrations: readonly ServiceRegistration[] = [];
  let Regions = AnsweringRegions.create();
  let index = 1;
  let waiting: (() => void)[] = [];

  const changed = () => {
    index += 1;
    const woken = waiting;
    waiting = [];
    for (const wake of woken) wake();
  };

  const answer = async (query: QueryOptions | undefined, signal: AbortSignal): Promise<{ Meta: QueryMeta }> => {
    if (data.failure !== undefined) throw data.failure;
    const since = query?.MinQueryIndex ?? 0;
    if (since >= index) {
      await new Promise<void>((resolve) => {
        waiting.push(resolve);
        const giveUp = () => {
          waiting = waiting.filter((it) => it !== resolve);
          resolve();
        };
        signal.addEventListener("abort", giveUp, { once: true });
      });
    }
    signal.throwIfAborted();
    return { Meta: QueryMeta.create({ Index: index }) };
  };

  const unused = () => Promise.reject(new Error("not for templates"));
  const data: RegionData = {
    failure: undefined,
    failing: [],
    waiting: () => waiting.length,
    setVariable: (path, items) => {
      if (items === undefined) variables.delete(path);
      else variables.set(path, Variable.create({ Namespace: "default", Path: path, Items: { ...items } }));
      changed();
    },
    setServices: (given, regions) => {
      Regions = AnsweringRegions.create(regions);
      registrations = given.map((it) => ServiceRegistration.create({ Namespace: "default", ...it }));
      changed();
    },
    reads: {
      allocations: { get: async () => ({ Meta: undefined, Allocation: undefined }) },
      clientCalls: {
        async *open() {
          yield await unused();
        },
        async *repeat() {
          yield await unused();
        },
        input: unused,
      },
      variables: {
        get: async ({ Query, Path }, { signal }) => ({
          ...(await answer(Query, signal)),
          Variable: variables.get(Path),
        }),
        list: async ({ Query }, { signal }) => ({
          ...(await answer(Query, signal)),
          Variables: [...variables.values()]
            .filter(({ Path }) => Path.startsWith(Query?.Prefix ?? ""))
            .map((variable) => ({ ...variable, Lock: undefined })),
        }),
        write: unused,
        lock: unused,
      },
      services: {
        get: async ({ Query, ServiceName, Passing }, { signal }) => ({
          ...(await answer(Query, signal)),
          Registrations: registrations.filter(
            (it) => it.ServiceName === ServiceName && !(Passing && data.failing.includes(it.ID)),
          ),
          Found: true,
        }),
        list: async ({ Query }, { signal }) => ({
          ...(await answer(Query, signal)),
          Services: registrations.map(({ Namespace, ServiceName, Tags }) => ({ Namespace, ServiceName, Tags })),
        }),
        nearest: unused,
        all: async ({ Query }, { signal }) => {
          const { Meta } = await answer(Query, signal);
          return { Meta: { ...Meta, Regions }, Registrations: [...registrations], Found: true };
        },
        ofJob: unused,
        ofAllocation: unused,
        deregister: unused,
      },
    },
  };
  return data;
}
