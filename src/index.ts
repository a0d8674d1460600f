/** The public API of the package `kvtest`, for running tests from your own program. */

export type { Json } from "../checker/history/event.js";
export type { RunVerdict } from "../checker/judge.js";
export {
  applySteps,
  type AttachConfig,
  type ClientProgram,
  type OperationOptions,
  type HardwareFaultConfig,
  type TlsSettings,
  type ChangeBatch,
  type LockOptions,
  type LogEntry,
  type LossSignal,
  type WatchOptions,
  type DatabaseClient,
  type DatabaseDefinition,
  type DatabasePreset,
  defineDatabase,
  type Membership,
  type PreviousVersion,
  DefiniteError,
  type Promises,
  type Probe,
  runSteps,
  type TransactionAccess,
} from "./database/definition.js";
export type { LaunchCommand, NodeSpec, ReadyCheck } from "./cluster/launch.js";
export type { Container } from "./cluster/launch.js";
export type { LaunchTemplate, NodeDefinition } from "./cluster/launch.js";
export type { Endpoint } from "./core/endpoint.js";
export type { HttpRequest, HttpTemplate } from "./database/templates/http.js";
export type { ReplyPattern } from "./database/templates/template.js";
export type { MicroOp } from "../checker/base/micro-op.js";
export {
  defineConfig,
  type SuiteDefinition,
  type SuiteOptions,
  type TestDefinition,
} from "./config/suite.js";
export type { RunConfig } from "./core/test-spec.js";
export type { TestOptions } from "./config/options.js";
export type { CustomOperation } from "./database/database-client.js";
export { UsageError } from "./core/usage-error.js";
export type { CheckerName } from "../checker/checker-names.js";
export type { Checks } from "../checker/checks.js";
export type { CheckResult, Validity } from "../checker/verdict.js";
export type { Score } from "./diagnosis/scorecard.js";
export type { Violation } from "./diagnosis/violations.js";
export { listRuns, type RunSummary } from "./directory/archive.js";
export type { Observer } from "./library/options.js";
export {
  type InspectedRun,
  inspectRun,
  type RunResult,
  runTest,
  type RunTestOptions,
} from "./library/run.js";
export type { Scores } from "./library/scores.js";
export {
  runSuite,
  type RunSuiteOptions,
  type SuiteResult,
  type SuiteTestResult,
} from "./library/suite.js";
export {
  runSweep,
  type RunSweepOptions,
  type SettingResult,
  type Sweep,
  type SweepResult,
} from "./library/sweep.js";
export { defineTest, type Test } from "./config/test.js";
export type { Workload } from "./workload/workload.js";
export { workloads } from "./workload/presets.js";
export { faults, type FaultSource } from "./config/faults.js";
export { type Duration, setting } from "./option.js";
export { reference } from "./reference/reference.js";
export { redis, valkey } from "./database/known/redis.js";
export { etcd } from "./database/known/etcd.js";
export { galera } from "./database/known/galera.js";
export { mongodb } from "./database/known/mongodb.js";
export { mysql } from "./database/known/mysql.js";
export { nats } from "./database/known/nats.js";
export { patroni } from "./database/known/patroni.js";
export { postgres } from "./database/known/postgres.js";
export { rabbitmq } from "./database/known/rabbitmq.js";
/** Generators of operations and their combinators, for workloads of your own. */
export * as gen from "./workload/gen.js";
export type { Op } from "./workload/generate-ops.js";
export type { Generator } from "./workload/generator.js";
export type { Checker } from "../checker/judge.js";
