// What the web page loads of this package. Nothing here may import Node's modules.
export { isLinkFault, OPERATIONS, type OperationKind } from "./operations.ts";
export { type Parameter, VALUE_TYPES } from "./parameters.ts";
export { formatOperation, parseOperation } from "./read-operation.ts";
