import { RangeMirror } from '@synod/metadata';
import { silentLog } from '@synod/runtime';
import { LocalCoordination } from '../cluster/local-coordination';
import { ClusterBench } from '../testing/cluster-bench';
import { put, remove, under } from '../testing/state-bench';
import { spanOf } from '../state/span';
import { WatchStream, type WatchStreamResponse } from '../watch/watch-stream';
import { Separation } from './separation';

const RESERVED = { key: Buffer.from('\0synod/'), rangeEnd: Buffer.from('\0synod0') };
const random = { below: () => 0, bytes: (size: number) => Buffer.alloc(size) };
const NOTHING = Buffer.alloc(0);

it('in a new cluster, the first change of a client has revision 2, whatever the services write', async () => {
  const bench = new ClusterBench(['n1', 'n2', 'n3']);
  const early = bench.host.put(put('\0synod/x', '1'), 'service');
  await bench.lead('n1');
  await bench.time.until(early);
  const { id } = await bench.time.until(bench.host.leases.grant(0n, 60n, 'service'));
  await bench.time.until(bench.member('n2').host.put(put('\0synod/y', '1', { lease: id }), 'service'));
  expect(await bench.time.until(bench.host.leases.list())).toEqual([]);
  expect(await bench.time.until(bench.host.put(put('a', '1'), 'client'))).toMatchObject({ revision: 2n });
  expect(await bench.time.until(bench.host.leases.revoke(id).catch(String))).toContain('lease not found');
  await bench.time.until(bench.host.leases.revoke(id, 'service'));
  expect(await bench.time.until(bench.host.range(under('\0synod/')))).toMatchObject({ count: 1n });
});

it('the leader separates the key spaces of a cluster that began with a single one', async () => {
  const bench = new ClusterBench(['n1', 'n2', 'n3']);
  // The cluster begins under a leader that lets requests pass, and proposes no separation.
  const oldLeader = [
    jest.spyOn(Separation.prototype, 'lead').mockReturnValue(),
    jest.spyOn(Separation.prototype, 'comesFirst', 'get').mockReturnValue(false),
  ];
  await bench.lead('n1');
  await bench.time.until(bench.host.put(put('a', '1'), 'client'));
  await bench.time.until(bench.host.put(put('\0synod/x', '1'), 'service'));

  // A service mirrors the keys of the cluster at each member. A client watches all keys.
  const mirrors = [...bench.members.values()].map(({ host }) => {
    const coordination = new LocalCoordination(host);
    return new RangeMirror({ coordination, timers: bench.time, random, log: silentLog }, RESERVED);
  });
  await bench.time.advance(1_000_000);
  const sizes = new Set<number>();
  for (const mirror of mirrors) mirror.onChange(() => sizes.add(mirror.entries().length));
  const seen: string[] = [];
  const all = { span: spanOf(Buffer.from([0]), Buffer.from([0])), startRevision: 0n };
  bench.host.watches.watch(
    { ...all, withoutPuts: false, withoutDeletes: false, previous: false },
    {
      deliver: (events, revision) => {
        seen.push(...events.map(({ type, entry }) => `${revision} ${type} ${entry.key.toString()}`));
        return true;
      },
      compacted: () => seen.push('compacted'),
    },
  );
  await bench.time.advance(5_000_000);
  expect(await bench.time.until(bench.host.range(under('')))).toMatchObject({ count: 2n });

  for (const spy of oldLeader) spy.mockRestore();
  await bench.lead('n2');
  await bench.time.advance(2_000_000);
  expect(await bench.time.until(bench.host.range(under('')))).toMatchObject({ count: 1n, revision: 4n });
  await bench.time.until(bench.host.put(put('\0synod/x', '2'), 'service'));
  await bench.time.until(bench.host.put(put('a', '2'), 'client'));
  await bench.time.advance(1_000_000);
  expect(seen).toEqual(['4 delete \0synod/x', '5 put a']);
  // No mirror saw the keys leave.
  expect([...sizes]).toEqual([1]);
  for (const mirror of mirrors) expect(mirror.entries().map(({ value }) => value.toString())).toEqual(['2']);
  for (const mirror of mirrors) mirror.close();
});

it('a progress notification for watches of both key spaces has the lower revision', async () => {
  const bench = new ClusterBench();
  await bench.lead('n1');
  for (const value of ['1', '2', '3']) await bench.time.until(bench.host.put(put('\0synod/x', value), 'service'));
  await bench.time.until(bench.host.put(put('a', '1'), 'client'));
  await bench.time.until(bench.host.deleteRange(remove('a'), 'client'));
  const sent: WatchStreamResponse[] = [];
  const writer = { send: (response: WatchStreamResponse) => sent.push(response) > 0, drained: () => Promise.resolve() };
  const stream = new WatchStream(bench.host.watches, writer, { timers: bench.time, random });
  const create = { kind: 'create', watchId: 0n, startRevision: 0n, rangeEnd: NOTHING } as const;
  const options = {
    withoutPuts: false,
    withoutDeletes: false,
    previous: false,
    progressNotify: false,
    fragment: false,
  };
  await stream.receive({ ...create, ...options, key: Buffer.from('\0synod/x') });
  await stream.receive({ kind: 'progress' });
  await stream.receive({ ...create, ...options, key: Buffer.from('a') });
  await stream.receive({ kind: 'progress' });
  expect(sent.map(({ watchId, revision }) => [watchId, revision])).toEqual([
    [0n, 4n],
    [-1n, 4n],
    [1n, 3n],
    [-1n, 3n],
  ]);
  stream.close();
});
