import { murmur3, Ring } from '@synod/consistent-hashing';
import { placeOfSlot, type storeV1 } from '@synod/messages';
import { spanCodec, spanKey, storeNodeCodec, storeNodeKey } from '@synod/metadata';
import { STORAGE_NODES, storageAddress } from '@synod/routing/testing';
import { onBench, refusal, type StoreBench } from './testing/store-bench';

/** Returns the shards that store a row with this text in its value. */
function shardsWith({ cluster }: StoreBench, text: string): number[] {
  const everything = { start: Buffer.from([0]), end: Buffer.from([0xff, 0xff]), limit: 1_000, otherShards: [] };
  return cluster.shards.flatMap((double, shard) => {
    const answer = double.handle({
      kind: 'list',
      shard,
      readTs: cluster.nextTs(),
      reverse: false,
      keysOnly: false,
      ...everything,
    });
    return answer.kind === 'listed' && answer.rows.some(({ value }) => value.includes(text)) ? [shard] : [];
  });
}

it(
  'a key is located at the shard that a write reaches, in every namespace and with any hash tag',
  onBench(async (bench) => {
    const found = new Set<number | undefined>();
    for (const namespace of [undefined, 'staging']) {
      for (const key of [...'a b c d e f g h i j'.split(' '), '城市', 'cart/{ada}/1', '{}x', '{open']) {
        const [caller, text] = [{ ...(namespace && { namespace }) }, `<${namespace} ${key}>`];
        const { shard, leader } = await bench.call('Locate', { key }, caller);
        await bench.call('Execute', { then: [{ put: { key, text } }] }, caller);
        expect([text, shardsWith(bench, text), leader]).toEqual([
          text,
          [shard],
          bench.cluster.leaders.get(shard ?? -1),
        ]);
        found.add(shard);
      }
    }
    expect(found.size).toBe(4);
  }),
);

it(
  'the answer shows the input of the hash, and each step follows from the one before',
  onBench(async ({ call }) => {
    const hash = murmur3(Buffer.from('ada'), 0);
    const [slot, shard] = [hash % 16_384, (hash % 16_384) >> 12];
    const steps = { hashed: 'ada', hash, slot, shard, span: `${shard * 4_096}–${shard * 4_096 + 4_095}` };
    expect(await call('Locate', { key: 'ada' })).toMatchObject({ ...steps, tagged: false });
    expect(await call('Locate', { key: 'cart/{ada}' }, { namespace: 'x' })).toMatchObject({ ...steps, tagged: true });
    const odd = await call('Locate', { rawKey: Buffer.from([0x1b, 0xff]) }, { namespace: 'x' });
    expect(odd.hashed).toBe('\\x00synod/n/x/\\x1b\\xff');
  }),
);

it(
  'each node appears with its nearest virtual node after the shard',
  onBench(async ({ call }) => {
    const { position = 0, ring } = await call('Locate', { key: 'a' });
    const distance = (token: number): number => (token - position) >>> 0;
    const nearest = STORAGE_NODES.map((node) => {
      const tokens = new Ring([{ id: node }]).vnodes.map(({ token }) => token);
      return { node, position: tokens.sort((a, b) => distance(a) - distance(b))[0] as number };
    });
    expect(ring).toEqual(nearest.sort((a, b) => distance(a.position) - distance(b.position)));
  }),
);

it(
  'a record is located in the ordered span, and a group at the shard of its messages',
  onBench(async (bench) => {
    const { call, synod } = bench;
    await (await synod.collection('books', { key: ['id'] })).insert({ id: 1, title: '<Emma>' });
    const record = await call('Locate', { record: { collection: 'books', key: '{"id":1}' } });
    expect([[record.shard], record.span, record.hash]).toEqual([shardsWith(bench, '<Emma>'), 'collections', undefined]);

    for (const queue of ['mail', 'a{b}c', 'c']) {
      await synod.queues.enqueue(queue, `<${queue}>`, { group: `of ${queue}` });
      expect(shardsWith(bench, `<${queue}>`)).toEqual([(await call('Locate', { queue, group: `of ${queue}` })).shard]);
      const concurrency = 7_770 + queue.length;
      await call('ConfigureQueue', { queue, changes: JSON.stringify({ concurrency }) });
      expect(shardsWith(bench, `:${concurrency}`)).toEqual([(await call('Locate', { queue })).shard]);
    }
  }),
);

it(
  'a key stays with its shard during a split, and belongs to the child afterwards',
  onBench(async ({ call, cluster, synod }) => {
    await synod.collection('books', { key: ['id'] });
    const { shard: parent = 0, slot = 0 } = await call('Locate', { key: 'a' });
    const members = STORAGE_NODES.map((nodeId, at) => ({ replicaId: at + 1, nodeId, incarnation: `of-${nodeId}` }));
    const end = (parent + 1) * 4_096;
    const child = { shard: 5, version: 1, members, parent, start: placeOfSlot(slot), end: placeOfSlot(end) };
    cluster.coordination.put(spanKey(5), spanCodec.encode({ ...child, pending: true }));
    expect(await call('Locate', { key: 'a' })).toMatchObject({ shard: parent, nextShard: 5 });
    cluster.coordination.put(spanKey(5), spanCodec.encode(child));
    const after = await call('Locate', { key: 'a' });
    expect([after.shard, after.span, after.nextShard]).toEqual([5, `${slot}–${end - 1}`, undefined]);
  }),
);

it(
  'a draining node has left the ring, but counts among the replicas until its move ends',
  onBench(async ({ call, cluster }) => {
    const [nodeId, spare] = [STORAGE_NODES[0], 'storage-shard-4'];
    cluster.register('storage-shard', spare, storageAddress(spare));
    const draining = { nodeId, incarnation: `of-${nodeId}`, weight: 1, state: 'draining' } as const;
    cluster.coordination.put(storeNodeKey(nodeId), storeNodeCodec.encode(draining));
    const { ring, replicas, moves } = await call('Locate', { key: 'a' });
    expect(ring.map(({ node }) => node).sort()).toEqual([...STORAGE_NODES.slice(1), spare]);
    expect([replicas.toSorted(), moves]).toEqual([STORAGE_NODES, [{ from: nodeId, to: spare }]]);
  }),
);

it(
  'a shard without a leader is an answer, and silence is not taken for it',
  onBench(async ({ call, cluster }) => {
    cluster.leaders.clear();
    expect(await call('Locate', { key: 'a' })).toMatchObject({ leader: '', leaderless: true });
    for (const node of STORAGE_NODES) cluster.network.kill(storageAddress(node));
    expect(await call('Locate', { key: 'a' }, { deadlineMs: 1_000 })).toMatchObject({ leader: '', leaderless: false });
  }),
);

it.each<[storeV1.LocateRequest, RegExp]>([
  [{}, /^invalid-argument: the request needs one of/],
  [{ key: '' }, /^invalid-argument: the key/],
  [{ key: 'k'.repeat(1_025) }, /^invalid-argument: the key/],
  [{ key: 'k', group: 'g' }, /^invalid-argument: group needs a queue/],
  [{ queue: 'mail', group: '' }, /^invalid-argument: group has 0 bytes/],
  [{ record: { collection: 'absent', key: '{"id":1}' } }, /^not-found/],
  [{ record: { collection: 'books', key: '{"id":1,"x":2}' } }, /^invalid-argument: .*the field "x"/],
  [{ record: { collection: 'books', key: '{}' } }, /^invalid-argument: .*is missing/],
])('the bad request number %# is refused', (request, error) =>
  onBench(async ({ call, synod }) => {
    await synod.collection('books', { key: ['id'] });
    expect(await refusal(call('Locate', request))).toMatch(error);
  })(),
);
