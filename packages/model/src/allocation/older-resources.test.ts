import { expect, test } from "vitest";
import { mockJob } from "../testing/fixtures.ts";
import { olderResources } from "./older-resources.ts";
import { allocatedResources } from "./resources.ts";

test("the legacy form of a group's resources has each task's, the shared ones and their sum", () => {
  const [group] = mockJob().TaskGroups;
  const [task] = group?.Tasks ?? [];
  if (group === undefined || task === undefined) throw new Error("the mock job has a group and a task");
  const resources = { ...task.Resources, CPU: 100, MemoryMB: 50 };
  const tasks = ["a", "b"].map((Name) => ({ ...task, Name, Resources: { ...resources, Networks: [], Devices: [] } }));
  const allocated = allocatedResources({ ...group, Tasks: tasks as typeof group.Tasks });
  const { Resources, TaskResources, SharedResources } = olderResources(allocated);
  expect(Object.keys(TaskResources)).toEqual(["a", "b"]);
  expect(TaskResources.a).toMatchObject({ CPU: 100, MemoryMB: 50, DiskMB: 0, IOPS: 0 });
  const disk = group.EphemeralDisk?.SizeMB ?? 0;
  expect(SharedResources).toMatchObject({ CPU: 0, MemoryMB: 0, DiskMB: disk });
  expect(Resources).toMatchObject({ CPU: 200, MemoryMB: 100, DiskMB: disk });
});
