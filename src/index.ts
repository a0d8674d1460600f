/** The public API of the package `kvtest`, for running tests from your own program. */

export type { MicroOp } from "../checker/base/micro-op.js";
export type { CheckerName } from "../checker/checker-names.js";
export type { Checks } from "../checker/checks.js";
export type { Json } from "../checker/history/event.js";
export type { Checker, RunVerdict } from "../checker/judge.js";
export type { Excuse, ExcuseReason } from "../checker/run/excuses.js";
export type { CheckResult, Validity } from "../checker/verdict.js";
export type {
  Container,
  LaunchCommand,
  LaunchTemplate,
  NodeDefinition,
  NodeSpec,
  ReadyCheck,
} from "./cluster/launch.js";
export { type FaultSource, faults } from "./config/faults.js";
export type { TestOptions } from "./config/options.js";
export {
  defineConfig,
  type SuiteDefinition,
  type SuiteOptions,
  type TestDefinition,
} from "./config/suite.js";
export { defineTest, type Test } from "./config/test.js";
export type { Endpoint } from "./core/endpoint.js";
export { type Duration, setting } from "./core/option.js";
export type { RerunCommand, RunConfig } from "./core/test-spec.js";
export type { KnownDefect } from "./core/traits.js";
export { UsageError } from "./core/usage-error.js";
/** Generators of operations and their combinators, for workloads of your own. */
export * as gen from "./core/workload/gen.js";
export type { Op } from "./core/workload/generate-ops.js";
export type { Generator } from "./core/workload/generator.js";
export { workloads } from "./core/workload/presets.js";
export type { Workload } from "./core/workload/workload.js";
export type { Observer } from "./library/options.js";
export {
  type InspectedRun,
  inspectRun,
  type RunResult,
  type RunTestOptions,
  runTest,
} from "./library/run.js";
export type { Scores } from "./library/scores.js";
export {
  type RunSuiteOptions,
  runSuite,
  type SuiteResult,
  type SuiteTestResult,
} from "./library/suite.js";
export {
  type RunSweepOptions,
  runSweep,
  type SettingResult,
  type Sweep,
  type SweepResult,
} from "./library/sweep.js";
export type {
  Baseline,
  Defect,
  KnownResult,
  SuiteViolation,
  TrialCount,
  Trigger,
} from "./result/diagnosis/defects.js";
export type { Score } from "./result/diagnosis/scorecard.js";
export type { StoryText } from "./result/diagnosis/story-text.js";
export type { Violation } from "./result/diagnosis/violations.js";
export { listRuns, type RunSummary } from "./result/directory/archive.js";
export type { CustomOperation } from "./store/database/database-client.js";
export {
  type AttachConfig,
  applySteps,
  type ChangeBatch,
  type ClientProgram,
  type DatabaseClient,
  type DatabaseDefinition,
  type DatabasePreset,
  DefiniteError,
  defineDatabase,
  type HardwareFaultConfig,
  type LockOptions,
  type LogEntry,
  type LossSignal,
  type Membership,
  type OperationOptions,
  type PreviousVersion,
  type Probe,
  type Promises,
  runSteps,
  type TlsSettings,
  type TransactionAccess,
  type WatchOptions,
} from "./store/database/definition.js";
export { etcd } from "./store/database/known/etcd.js";
export { galera } from "./store/database/known/galera.js";
export { mongodb } from "./store/database/known/mongodb.js";
export { mysql } from "./store/database/known/mysql.js";
export { nats } from "./store/database/known/nats.js";
export { patroni } from "./store/database/known/patroni.js";
export { postgres } from "./store/database/known/postgres.js";
export { rabbitmq } from "./store/database/known/rabbitmq.js";
export { redis, valkey } from "./store/database/known/redis.js";
export type { HttpRequest, HttpTemplate } from "./store/database/templates/http.js";
export type { ReplyPattern } from "./store/database/templates/template.js";
export { reference } from "./store/reference/reference.js";
