import { builtProgram, eventually, freePorts, LoggedProcess, synod } from '@synod/harness';
import { serviceDefinition } from '@synod/messages';
import { GrpcChannels } from '@synod/rpc';
import { callerOver, DEADLINE_MS, outcomeOf } from './caller';
import { TestCluster } from './test-cluster';

const KV = serviceDefinition('etcdserverpb.KV');
const LOCK = serviceDefinition('v3lockpb.Lock');
const NO_SPACE = 'etcdserver: mvcc: database space exceeded';
/** Flags that make every disk look full. */
const FULL = ['--disk-reserve-bytes', String(2 ** 50)];
const ROOMY = ['--disk-reserve-bytes', '0'];

// Invariant `absent-member-blocks-nothing`.
it('the alarm of a full member fails status --check, and ends by itself when the member dies', async () => {
  const channels = new GrpcChannels({ keepaliveTimeoutMs: DEADLINE_MS });
  const call = callerOver(channels);
  const cluster = await TestCluster.plan(3);
  const [first, , full] = cluster.members;
  const endpoints = cluster.endpoints.slice(0, 2).join();
  for (const member of cluster.members)
    member.start([...(member === full ? FULL : ROOMY), '--founding-storage-nodes', '1']);
  const [port, peerPort, http] = await freePorts(3);
  const storage = new LoggedProcess('s1', {
    program: builtProgram('storage-shard'),
    flags: [
      ...['--node-id', 's1', '--data-dir', `${cluster.folder}/s1`, '--consensus', endpoints, ...ROOMY],
      ...['--listen', `127.0.0.1:${port}`, '--peer-listen', `127.0.0.1:${peerPort}`],
      ...['--http-listen', `127.0.0.1:${http}`],
    ],
  });
  const put = (): Promise<unknown> => outcomeOf(call(first, KV.Put, { key: Buffer.from('k') }));
  const check = () => synod(['status', '--check', '--json', '--endpoints', endpoints]);
  try {
    await cluster.ready();
    await eventually('a put to be rejected', async () => (await put()) === NO_SPACE);
    const { code, output } = await eventually('the alarm to be the only problem', async () => {
      const checked = await check();
      return checked.output.includes('"problems":["the alarm NOSPACE is raised for n3"]') && checked;
    });
    expect(code).toBe(1);
    expect(output).toContain('"alarms":[{"type":"NOSPACE","member":"n3"}]');

    await full?.kill('SIGKILL');
    await eventually('a put to be accepted', async () => (await put()) === 'done');
    await call(first, LOCK.Lock, { name: Buffer.from('lock') });
    await eventually('a healthy status', async () => (await check()).code === 0);
  } finally {
    await storage.end('SIGKILL');
    await cluster.destroy();
    channels.close();
  }
});
