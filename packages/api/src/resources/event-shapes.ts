// The JSON of the event stream.
import { type FieldShapes, type ObjectShape, orNull, type Shape, STRINGS } from "../http/shape.ts";
import { POLICY } from "./acl-reads.ts";

/** Unlike in a response, the lock has the fields of its message. */
const VARIABLE_METADATA: ObjectShape = {
  of: "VariableMetadata",
  fields: { Lock: [orNull({ of: "VariableLock" })], "Regions?": [STRINGS] },
};

/** The fields of each topic's payload. */
const PAYLOADS: Readonly<Record<string, FieldShapes>> = {
  Job: { Job: ["Job"], "Deleted?": ["bool", "Whether the job was removed."] },
  Evaluation: { Evaluation: ["Evaluation"] },
  Allocation: { Allocation: ["Allocation", "The allocation, without its job."] },
  Deployment: { Deployment: ["Deployment"] },
  Service: { Service: ["ServiceRegistration"] },
  Variable: {
    Metadata: [VARIABLE_METADATA, "The variable, without its items."],
    Deleted: ["bool", "Whether the variable was deleted."],
  },
  Failover: { "Failover?": ["JobFailover"], "Lease?": ["SingletonLease"] },
  Node: { Node: ["Node"] },
  NodePool: { NodePool: ["NodePool"] },
  Region: { Region: ["RegionRecord"] },
  ACLPolicy: { ACLPolicy: [POLICY] },
  ACLToken: { ACLToken: ["AclToken"] },
  ACLRole: { ACLRole: ["AclRole"] },
  ACLAuthMethod: { AuthMethod: ["AclAuthMethod"] },
  ACLBindingRule: { ACLBindingRule: ["AclBindingRule"] },
};

const EVENT: Shape = {
  name: "StreamEvent",
  anyOf: Object.entries(PAYLOADS).map(([topic, fields]) => ({
    name: `${topic}StreamEvent`,
    description: `An event of the topic ${topic}.`,
    of: "Event",
    fields: {
      Topic: [{ values: [topic] }],
      "Payload?": [{ fields }, "The object as the log entry left it. Absent with `payload=false`."],
    },
  })),
};

export const EVENT_LINE: ObjectShape = {
  name: "EventLine",
  description: "A line of the event stream. A line without events, `Missing` or `Error` is a heartbeat.",
  of: "EventBatch",
  fields: {
    "Index?": ["int64"],
    "Events?": [{ list: EVENT }],
    "Region?": ["string"],
    "Missing?": ["string"],
    "ResumeIndex?": ["int64"],
    "LastIndex?": ["int64"],
    "Error?": ["string", "Why the server ends the stream."],
  },
};
