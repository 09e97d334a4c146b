// The one real cluster of `npm test`.
import { builtProgram, synod } from '@synod/harness';
import { JobCluster } from './jobs/job-cluster';
import { ROLES } from './process-cluster';
import { underLoadOn } from './under-load';

let cluster: JobCluster;
beforeAll(async () => void (cluster = await JobCluster.start()));
beforeEach(() => cluster.reset());
afterAll(() => cluster.remove());

it('the command line writes a key, and reads it under a lock', async () => {
  const env = { SYNOD_ENDPOINTS: cluster.processes.endpoints.join() };
  expect(await synod(['kv', 'put', 'greeting', 'hello'], { env })).toMatchObject({ code: 0 });
  const get = [process.execPath, builtProgram('cli'), 'kv', 'get', 'greeting'];
  const { code, out } = await synod(['lock', 'greeting', '--', ...get], { env });
  expect([code, out.toString().trim()]).toEqual([0, 'hello']);
});

it('transactions stay serializable, and a job gives the exact result, while one process of each service is killed', () =>
  underLoadOn(cluster.processes, async (processes, progress) => {
    const id = await cluster.submit('gatedMap', 'store');
    const gate = await cluster.atGate();
    const { master } = await cluster.until(id, () => true);
    const victims = [
      ...(await Promise.all(ROLES.map((role) => processes.victim(role)))),
      ...processes.all().filter((each) => each.id === master || each.pid === gate.worker),
    ];
    expect(new Set(victims.map(({ service }) => service)).size).toBe(5);

    await processes.signal(victims, 'SIGKILL');
    cluster.openGate();
    await progress();
    await cluster.expectExact(await cluster.until(id));

    await cluster.heal();
    await progress();
    await cluster.expectClean(id);
  }));
