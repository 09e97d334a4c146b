import { builtProgram, eventually, freePorts, LoggedProcess, synod } from '@synod/harness';
import { serviceDefinition } from '@synod/messages';
import { GrpcChannels } from '@synod/rpc';
import { callerOver, DEADLINE_MS, outcomeOf } from './caller';
import { TestCluster } from './test-cluster';

const KV = serviceDefinition('etcdserverpb.KV');
const LOCK = serviceDefinition('v3lockpb.Lock');
/** Flags that make every disk look full. */
const FULL = ['--disk-reserve-bytes', String(2 ** 50)];
const ROOMY = ['--disk-reserve-bytes', '0'];

// Invariant `full-node-counts-as-absent`.
it('a full member stops no put, and fails status --check until it is back with room', async () => {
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
    const problem = 'the disk of n3 is full, so the cluster works without it, and survives no further failure';
    const { code } = await eventually('the disk to be the only problem', async () => {
      const checked = await check();
      return checked.output.includes(`"problems":["${problem}"]`) && checked;
    });
    expect(code).toBe(1);
    expect(await put()).toBe('done');
    await call(first, LOCK.Lock, { name: Buffer.from('lock') });
    await expect(call(full, KV.Range, { key: Buffer.from('k') })).rejects.toMatchObject({ kind: 'unavailable' });

    await full?.kill('SIGKILL');
    full?.start([...ROOMY, '--founding-storage-nodes', '1']);
    await cluster.ready();
    expect(await call(full, KV.Range, { key: Buffer.from('k') })).toMatchObject({ count: '1' });
    await eventually('a healthy status', async () => (await check()).code === 0);
  } finally {
    await storage.end('SIGKILL');
    await cluster.destroy();
    channels.close();
  }
});
