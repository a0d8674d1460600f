import { Queue, Worker } from "bullmq";
import { DefiniteError, defineDatabase, redis } from "kvtest";
import { connect } from "./redis-servers.mjs";

const ignore = () => undefined;

export default defineDatabase({
  ...redis({ failover: "none" }),
  name: "bullmq",
  run: { workload: "jobs", nodes: 1 },
  failover: "never",
  survives: [],
  campaign: {},
  client(at) {
    const connection = connect(at, { maxRetriesPerRequest: null });
    // After a reconnect, ioredis sends unanswered commands again, so they may run twice.
    let drops = 0;
    connection.on("close", () => drops++);
    let queue, worker, taken;
    return {
      addJob: (name, job) =>
        (queue ??= new Queue(name, { connection }).on("error", ignore)).add(
          "job",
          { job },
          { jobId: `job${job}` },
        ),
      async takeJob(name, { owner, leaseMs }) {
        if (worker === undefined) {
          // By default a job fails for good when it stalls for the second time.
          const options = {
            connection,
            lockDuration: leaseMs,
            stalledInterval: 500,
            maxStalledCount: 1e6,
          };
          worker = new Worker(name, null, options).on("error", ignore);
          await worker.startStalledCheckTimer();
        }
        taken = await worker.getNextJob(owner, { block: false });
        return taken?.data.job ?? null;
      },
      async renewJob(_, __, { owner, leaseMs }) {
        if ((await taken.extendLock(owner, leaseMs)) !== 1) {
          throw new DefiniteError("mismatch", "the lock is lost");
        }
      },
      async completeJob(_, __, { owner }) {
        const dropsBefore = drops;
        await taken.moveToCompleted(null, owner, false).catch((error) => {
          // Its scripts refuse with negative codes, also the second copy of a command that has
          // succeeded.
          throw error.code < 0 && drops === dropsBefore
            ? new DefiniteError("mismatch", error.message)
            : error;
        });
      },
      close() {
        void Promise.allSettled([worker?.close(true), queue?.close()]);
        connection.disconnect();
      },
    };
  },
});
