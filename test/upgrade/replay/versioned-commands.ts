// Steps of a history with what log versions 5 to 7 added: failover, check results, dynamic host volumes.
import { packReports } from "@steppe/model";
import { mockJob } from "@steppe/model/internal";
import {
  AllocationUpdate,
  HostVolume,
  JobFailover,
  Multiregion,
  RegisterCopy,
  RegisterJob,
  UpdateRegion,
  VolumeRequest,
} from "@steppe/proto";
import type { Recorder } from "./recorder.ts";

const REGIONS = ["eu", "asia"];

/** `lease` returns the term for a leader's command, which is usually the current term. */
export function versionedSteps(lease: (it: Recorder) => number): readonly ((it: Recorder) => void)[] {
  return [checks, checks, volumes, (it) => regions(it, lease(it)), (it) => failover(it, lease(it))];
}

function regions(it: Recorder, Term: number): void {
  const Region = it.pick(REGIONS) ?? "";
  const flags = { Unreachable: it.draw(2) === 0, Failed: it.draw(3) === 0, Draining: it.draw(4) === 0 };
  it.run({ $case: "UpdateRegion", value: UpdateRegion.create({ Term, Region, ...flags, Remove: it.draw(6) === 0 }) });
  it.run({ $case: "OweAgain", value: { Term, Region, Jobs: [...it.state.registrations.keys()].slice(0, 2) } });
}

function failover(it: Recorder, Term: number): void {
  const JobID = "failing-over";
  const Job = mockJob({ ID: JobID, Name: JobID, Meta: { steppe_failover_after: "10s" } });
  Job.Multiregion = Multiregion.create({ Regions: ["global", ...REGIONS].map((Name) => ({ Name, Count: 2 })) });
  for (const group of Job.TaskGroups) group.Count = 2;
  if (it.draw(3) === 0) {
    it.run({ $case: "RegisterCopy", value: RegisterCopy.create({ Register: { Job }, Rollout: it.now, First: true }) });
  }
  const Counts = [{ Name: "web", Count: 1 + it.draw(2) }];
  const covering = {
    Covers: [{ Region: "eu", Reason: "draining", Since: it.now, Drain: it.now }],
    Extra: Counts,
    Scaled: [{ Region: "asia", Rollout: it.now, Counts }],
  };
  const Jobs = [JobFailover.create({ Namespace: "default", JobID, ...(it.draw(3) > 0 && covering) })];
  it.run({ $case: "SetFailovers", value: { Term, Jobs, Index: 0 } });
}

function checks(it: Recorder): void {
  const Key = "web/web/http";
  const said = AllocationUpdate.create({
    ClientStatus: "running",
    FailingChecks: it.draw(2) === 0 ? { Services: [Key], Unhealthy: it.draw(2) === 0 } : undefined,
    Services: [{ Key, Name: `web-${it.draw(2)}`, Tags: ["drawn"], Address: "192.0.2.1", Port: 80 }],
  });
  const live = [...it.state.allocations.byId.values()].filter(({ terminal }) => !terminal);
  const reports = live.filter(() => it.draw(8) === 0).map(({ ID, DeploymentID }) => ({ ID, DeploymentID, said }));
  it.run({ $case: "ReportAllocations", value: { Reports: packReports(reports) } });
}

/** A node registers again with a volume, and a job asks for it. */
function volumes(it: Recorder): void {
  const node = it.state.nodes.get(it.pick([...it.state.nodes.slotOf.keys()]) ?? "");
  if (node === undefined) return;
  const [ID, Name, Path] = [it.random.id(), "data", "/srv/data"];
  const modes = { AccessMode: "single-node-single-writer", AttachmentMode: "file-system" };
  const place = { Namespace: "default", NodeID: node.ID, HostPath: Path };
  const DynamicVolumes = [HostVolume.create({ ID, Name, ...place, RequestedCapabilities: [modes] })];
  const HostVolumes = { [Name]: { ID, Name, Path, ReadOnly: false } };
  it.run({ $case: "RegisterNode", value: { Node: { ...node, HostVolumes, DynamicVolumes } } });
  const Job = mockJob({ ID: "storing", Name: "storing" });
  for (const group of Job.TaskGroups) {
    group.Count = 1 + it.draw(3);
    group.Volumes = { [Name]: VolumeRequest.create({ Name, Type: "host", Source: Name, ...modes }) };
  }
  it.run({ $case: "RegisterJob", value: RegisterJob.create({ Job }) });
}
