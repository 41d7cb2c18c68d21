// The examples for vitest that need no Docker.
import "../../examples/testing/failover.test.ts";
import "../../examples/testing/retry.test.ts";
