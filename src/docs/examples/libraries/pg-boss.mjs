import { DefiniteError, defineDatabase, postgres } from "kvtest";
import PgBoss from "pg-boss";

const server = postgres();
const QUEUE = "jobs";
const open = (url) =>
  new PgBoss({ connectionString: url, max: 2, schedule: false, maintenanceIntervalSeconds: 1 }).on(
    "error",
    () => undefined,
  );

export default defineDatabase({
  ...server,
  name: "pg-boss",
  run: { workload: "jobs", nodes: 1 },
  failover: "never",
  survives: [],
  campaign: {},
  async prepare([node]) {
    const boss = await open(server.url(node)).start();
    await boss.createQueue(QUEUE);
    await boss.stop({ graceful: false });
  },
  client({ url }) {
    const boss = open(url);
    let taken;
    return {
      connect: () => boss.start(),
      // By default a job fails for good when it has expired three times.
      addJob: (_, job, { leaseMs }) =>
        boss.send(QUEUE, { job }, { expireInSeconds: Math.ceil(leaseMs / 1000), retryLimit: 1e6 }),
      async takeJob() {
        [taken] = await boss.fetch(QUEUE);
        return taken?.data.job ?? null;
      },
      async completeJob() {
        const { affected } = await boss.complete(QUEUE, taken.id);
        if (affected === 0) throw new DefiniteError("mismatch", "the job is not active");
      },
      close: () => void boss.stop({ graceful: false }).catch(() => undefined),
    };
  },
});
