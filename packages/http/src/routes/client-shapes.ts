// The JSON that node agents return about their machine, their allocations and their files.
import { type Described, type ObjectShape, orNull, type Returns, STRING_MAP, STRINGS } from "@steppe/api";

const MEASURED_AT: Described = ["unixNanos", "When the figures were measured."];
const bytes = (what: string): Described => ["int64", `${what}, in bytes.`];
const percent = (what: string): Described => ["double", `${what}, in per cent.`];
const MHZ: Described = ["double", "CPU usage in MHz."];

const CORE: ObjectShape = {
  name: "HostCpuStats",
  description: "The usage of one core.",
  fields: {
    CPU: ["string", "Name of the core."],
    User: percent("Time in user mode"),
    System: percent("Time in the kernel"),
    Idle: percent("Idle time"),
    TotalPercent: percent("Busy time"),
    TotalTicks: MHZ,
  },
};

const DISK: ObjectShape = {
  name: "HostDiskStats",
  description: "The usage of one file system.",
  fields: {
    Device: ["string", "Its device."],
    Mountpoint: ["string", "Where it is mounted."],
    Size: bytes("Its size"),
    Used: bytes("Used space"),
    Available: bytes("Space that users can still write"),
    UsedPercent: percent("Used space"),
    InodesUsedPercent: percent("Used inodes"),
  },
};

const MEMORY: ObjectShape = {
  fields: {
    Total: bytes("All memory"),
    Available: bytes("Memory that programs can still get"),
    Used: bytes("Memory that is not available"),
    Free: bytes("Memory that not even caches use"),
  },
};

export const HOST_STATS: ObjectShape = {
  name: "HostStats",
  description: "The resource usage of a node's machine.",
  fields: {
    Timestamp: MEASURED_AT,
    Uptime: ["int64", "Seconds since the machine started."],
    CPU: [{ list: CORE }, "Each core."],
    CPUTicksConsumed: MHZ,
    Memory: [MEMORY, "The machine's memory."],
    DiskStats: [{ list: DISK }, "Each file system."],
    AllocDirStats: [DISK, "The file system of the allocations' directories."],
    DeviceStats: ["null", "Steppe has no statistics of devices."],
  },
};

const MEASURED: Described = [STRINGS, "Which of the figures the driver measures."];
const MEMORY_USAGE: ObjectShape = {
  fields: { RSS: bytes("Resident memory"), Usage: bytes("Memory in use"), Measured: MEASURED },
};
const CPU_USAGE: ObjectShape = {
  fields: {
    SystemMode: percent("One core's time in the kernel"),
    UserMode: percent("One core's time in user mode"),
    Percent: percent("One core's time in both"),
    TotalTicks: MHZ,
    Measured: MEASURED,
  },
};

const USAGE: ObjectShape = {
  name: "ResourceUsage",
  description: "The memory and CPU that are in use.",
  fields: { MemoryStats: [MEMORY_USAGE, "Memory."], CpuStats: [CPU_USAGE, "CPU."] },
};

const TASK_STATS: ObjectShape = {
  name: "TaskStats",
  description: "The resource usage of a task.",
  fields: { ResourceUsage: [USAGE], Timestamp: MEASURED_AT, Pids: ["null", "Steppe has no usage by process."] },
};

export const ALLOCATION_STATS: ObjectShape = {
  name: "AllocationStats",
  description: "The resource usage of an allocation.",
  fields: {
    ResourceUsage: [USAGE, "The sum over its tasks."],
    Tasks: [{ map: TASK_STATS }, "By task name."],
    Timestamp: MEASURED_AT,
  },
};

export const CHANGED_METADATA = { map: orNull("string") };

export const METADATA: ObjectShape = {
  name: "NodeMetadata",
  description: "A node's metadata.",
  fields: {
    Meta: [STRING_MAP, "What is in effect."],
    Dynamic: [CHANGED_METADATA, "What was set through the API. Null hides a static value."],
    Static: [STRING_MAP, "What the agent's configuration sets."],
  },
};

export const CHECK_RESULT: ObjectShape = {
  name: "CheckResult",
  description: "The latest result of a service check.",
  fields: {
    ID: ["string", "ID of the check."],
    Check: ["string", "Name of the check."],
    Service: ["string", "Name of its service."],
    Group: ["string", "The job and task group."],
    "Task?": ["string", "Name of the task, unless the service is the group's."],
    Mode: [{ values: ["healthiness", "readiness"] }, "A `readiness` check does not count toward a deployment."],
    Status: [{ values: ["pending", "success", "failure"] }, "`pending` until the first result."],
    "StatusCode?": ["int64", "The response's status, for an HTTP check."],
    Output: ["string", "The result, for people."],
    Timestamp: ["int64", "When the check ran, in Unix seconds."],
  },
};

export const FILE_INFO: ObjectShape = {
  name: "FileInfo",
  description: "A file or directory of an allocation.",
  fields: {
    Name: ["string", "The last part of its path."],
    IsDir: ["bool", "Whether it is a directory."],
    Size: bytes("Its size"),
    FileMode: ["string", "Its type and permissions, such as `-rw-r--r--`."],
    ModTime: ["time", "When it last changed."],
    "ContentType?": ["string", "Its media type. Only the metadata of a single readable file has it."],
  },
};

const FRAME: ObjectShape = {
  name: "StreamFrame",
  description: "A piece of a file or a log. A frame without fields is a heartbeat.",
  fields: {
    "Data?": ["string", "The bytes, in base64."],
    "File?": ["string", "Path of the file."],
    "Offset?": ["int64", "The position in the file."],
    "FileEvent?": ["string", "What happened to the file, such as `file deleted`."],
  },
};

/** JSON frames without a separator or, with `plain`, text. */
export const FRAMES: Returns = { json: FRAME, isStream: true, raw: ["text/plain"] };
