import { eventually, finished, freePorts, whereInstalled } from '@synod/harness';
import { serviceDefinition } from '@synod/messages';
import { GrpcChannels } from '@synod/rpc';
import { readConfig } from '../src/config/config';
import { EtcdTwin } from './etcd-twin';
import { TestCluster } from './test-cluster';

const MAINTENANCE = serviceDefinition('etcdserverpb.Maintenance');
const CLUSTER = serviceDefinition('etcdserverpb.Cluster');
/** Name of a recent etcd 3.5, which has the probes of 3.6. The program `etcd` of the other tests is 3.4. */
const ETCD = 'etcd-3.5';
const PAGES = [
  ...['/livez', '/livez?verbose', '/livez/serializable_read?verbose', '/livez?verbose&exclude=serializable_read'],
  ...['/readyz', '/readyz?verbose', '/readyz?verbose=false', '/readyz?verbose&exclude=data_corruption&exclude=unknown'],
  ...['data_corruption', 'serializable_read', 'linearizable_read', 'non_learner'].map(
    (name) => `/readyz/${name}?verbose`,
  ),
  ...['/health', '/health?serializable=true', '/health?exclude=NOSPACE&serializable=true', '/health?serializable=1'],
];

whereInstalled(ETCD, 'consensus beside etcd 3.5', () => {
  const channels = new GrpcChannels();
  let cluster: TestCluster;
  let twin: EtcdTwin;
  /** Addresses of Synod and etcd. */
  let both: readonly string[] = [];

  beforeAll(async () => {
    [cluster, twin] = await Promise.all([TestCluster.start(1), EtcdTwin.start([], ETCD)]);
    both = [cluster.endpoints[0] ?? '', twin.address];
    await eventually(
      'etcd to be ready',
      async () => (await ask(twin.address, '/readyz').catch(() => undefined))?.status === 200,
    );
  });
  afterAll(async () => {
    channels.close();
    await Promise.all([cluster.destroy(), twin.destroy()]);
  });

  async function ask(address: string, page: string, method = 'GET') {
    const response = await fetch(`http://${address}${page}`, { method });
    // etcd runs its checks in a random order.
    const lines = (await response.text()).split('\n').sort();
    return { page, status: response.status, type: response.headers.get('content-type'), lines };
  }

  /** Compares the answers of both servers, and returns their distinct statuses. */
  async function compare(pages: readonly string[], method = 'GET'): Promise<number[]> {
    const [mine = [], its] = await Promise.all(
      both.map((address) => Promise.all(pages.map((page) => ask(address, page, method)))),
    );
    expect(mine).toEqual(its);
    return [...new Set(mine.map(({ status }) => status))].sort((a, b) => a - b);
  }

  it('every flag in the help of etcd is known', async () => {
    const { output } = await finished(ETCD, ['--help']);
    const flags = [...output.matchAll(/^\s+(--[a-z\d-]+)/gm)].map(([, flag]) => `${flag}=9`);
    expect(flags.length).toBeGreaterThan(100);
    const errors = flags.flatMap((flag) => {
      try {
        readConfig({ argv: [flag], env: {} });
        return [];
      } catch (error) {
        return [(error as Error).message];
      }
    });
    expect(errors.filter((text) => text.includes('unknown argument'))).toEqual([]);
  });

  it('the probes give the same answers', async () => {
    expect(await compare(PAGES)).toEqual([200]);
    expect(await compare(['/livez', '/readyz', '/health'], 'POST')).toEqual([405]);
    for (const address of both) expect((await ask(address, '/readyz/unknown')).status).toBe(404);
  });

  it.each(['NOSPACE', 'CORRUPT'] as const)('the probes give the same answers during the alarm %s', async (alarm) => {
    const change = async (action: 'ACTIVATE' | 'DEACTIVATE'): Promise<void> => {
      for (const address of both)
        await channels.callUnary(address, MAINTENANCE.Alarm, { action, alarm, memberID: 7 }, { deadlineMs: 20_000 });
    };
    await change('ACTIVATE');
    expect(await compare(PAGES)).toEqual([200, 503]);
    await change('DEACTIVATE');
  });

  it('the probes give the same statuses without a quorum', async () => {
    // The second voter never starts.
    const peerURLs = (await freePorts(1)).map((port) => `http://127.0.0.1:${port}`);
    for (const address of both)
      await channels.callUnary(address, CLUSTER.MemberAdd, { peerURLs }, { deadlineMs: 3_000 }).catch(() => undefined);
    for (const address of both) {
      await eventually('the leader to resign', async () =>
        (await ask(address, '/health')).lines.join().includes('NO LEADER'),
      );
    }
    const local = ['/livez?verbose', '/readyz?verbose&exclude=linearizable_read', '/health?serializable=true'];
    expect(await compare([...local, '/health'])).toEqual([200, 503]);
    const answers = await Promise.all(both.map((address) => ask(address, '/readyz')));
    expect(answers.map(({ status }) => status)).toEqual([503, 503]);
  });
});
