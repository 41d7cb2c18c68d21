// Extracts what the contract says about its messages and fields, for the OpenAPI document and the client's types.

/** Fields that mean the same in every message. A field's own comment takes precedence. */
const COMMON = {
  CreateIndex: "Index of the log entry that created the object.",
  ModifyIndex: "Index of the log entry that last changed the object.",
  CreateTime: "When the object was created.",
  ModifyTime: "When the object last changed.",
  JobModifyIndex: "Index of the log entry that last changed the job's specification.",
  Namespace: "Name of the namespace.",
  NodePool: "Name of the node pool.",
  Region: "Name of the region.",
  AllocID: "ID of the allocation.",
  DeploymentID: "ID of the deployment.",
  EvalID: "ID of the evaluation.",
  JobID: "ID of the job.",
  NodeID: "ID of the node.",
  JobVersion: "Version of the job.",
  StatusDescription: "The reason for the status, for people.",
};

/** Field numbers in descriptor.proto, by which a comment's path names its subject. */
const [MESSAGE_TYPE, FIELD] = [4, 2];

/** The source of the module `@steppe/proto/docs`. `set` is a descriptor set with source information. */
export function docsSource(set) {
  const files = set.file.filter((it) => it.package === "steppe.v1");
  const docs = Object.fromEntries(files.flatMap(messagesOf));
  return `export interface FieldDocs {
  /** Absent if the field has no comment. */
  readonly description?: string;
  /** All values that the field can have, if they are fixed. */
  readonly values?: readonly string[];
  /** The field is a number of Unix nanoseconds. */
  readonly isUnixNanos?: true;
}

export interface MessageDocs {
  readonly description?: string;
  readonly fields: Readonly<Record<string, FieldDocs>>;
}

export const docs: Readonly<Record<string, MessageDocs>> = JSON.parse(${JSON.stringify(JSON.stringify(docs))});
`;
}

function messagesOf({ messageType = [], sourceCodeInfo }) {
  const comments = new Map(sourceCodeInfo.location.map((it) => [String(it.path), it]));
  const commentAt = (...path) => {
    const { leadingComments, trailingComments } = comments.get(String(path)) ?? {};
    return [leadingComments, trailingComments].filter(Boolean).map(sentence).join(" ") || undefined;
  };
  return messageType.map(({ name, field = [] }, m) => {
    const fields = field.map(({ name, options = {} }, f) => [
      name,
      {
        description: commentAt(MESSAGE_TYPE, m, FIELD, f) ?? COMMON[name],
        values: options["[steppe.v1.values]"]?.split("|"),
        isUnixNanos: options["[steppe.v1.unix_nanos]"],
      },
    ]);
    return [name, { description: commentAt(MESSAGE_TYPE, m), fields: Object.fromEntries(fields) }];
  });
}

/** A comment after a field is a phrase, without a capital or a full stop. */
function sentence(comment) {
  const text = comment.trim().replace(/\s+/g, " ");
  return `${text.replace(/^[a-z]+(?=[\s,:;]|$)/, (word) => word[0].toUpperCase() + word.slice(1))}${text.endsWith(".") ? "" : "."}`;
}
