import {
  clusterCodec,
  clusterKey,
  nodeCodec,
  nodeKey,
  nodesPrefix,
  spanCodec,
  spanKey,
  storePrefix,
} from '@synod/metadata';
import type { StorageRequest } from '@synod/messages';
import { type Numbered, SynodError } from '@synod/runtime';
import { MemoryNodes, storageAddress, STORAGE_NODES } from '../testing/memory-nodes';
import type { Routing } from './routing';

const STORAGE = '/synod.storage.v1.Storage/Exchange';
const nothing = (shard: number): StorageRequest => ({ kind: 'read', shard, keys: [], readTs: 0n });

/** Records the destination node of each request to a leader. Returns the list, which grows as requests are sent. */
function watchRequests(cluster: MemoryNodes): string[] {
  const sent: string[] = [];
  cluster.network.fate = ({ protocol, direction, server, message }) => {
    if (protocol === STORAGE && direction === 'up' && (message as Numbered<StorageRequest>).body.kind !== 'attest')
      sent.push(server);
    return 'delivered';
  };
  return sent;
}

function otherThan(leader: string | undefined): string {
  return STORAGE_NODES.find((node) => node !== leader)!;
}

describe('ShardRouter', () => {
  it('asks the preferred leader first, and whoever answered last after that', async () => {
    const cluster = new MemoryNodes();
    const client = cluster.client();
    await cluster.time.until(client.routing.ready());
    const sent = watchRequests(cluster);
    const moved = otherThan(cluster.leaders.get(3));
    const first = cluster.leaders.get(3)!;
    cluster.leaders.set(3, moved);
    await cluster.time.until(client.router.send(nothing(3)));
    await cluster.time.until(client.router.send(nothing(3)));
    expect(sent).toEqual([storageAddress(first), storageAddress(moved), storageAddress(moved)]);
    expect(client.router.leaderOf(3)).toBe(storageAddress(moved));
  });

  it('goes round the replicas, pausing between rounds, until one has been elected', async () => {
    const cluster = new MemoryNodes();
    const client = cluster.client();
    await cluster.time.until(client.routing.ready());
    const sent = watchRequests(cluster);
    cluster.leaders.set(0, undefined);
    const answer = client.router.send(nothing(0));
    await cluster.time.advance(1_500_000);
    expect(new Set(sent).size).toBe(3);
    expect(sent.length).toBeLessThan(60);
    cluster.leaders.set(0, STORAGE_NODES[2]);
    await expect(cluster.time.until(answer)).resolves.toMatchObject({ kind: 'read' });
  });

  it('finds the new leader after the old one died with the request', async () => {
    const cluster = new MemoryNodes();
    const client = cluster.client();
    const old = cluster.leaders.get(5)!;
    await cluster.time.until(client.router.send(nothing(5)));
    const answer = client.router.send(nothing(5));
    cluster.network.kill(storageAddress(old));
    cluster.leaders.set(5, otherThan(old));
    await expect(cluster.time.until(answer, 1_000_000)).resolves.toMatchObject({ kind: 'read' });
  });

  it('is not led round in circles by two nodes that name each other', async () => {
    const cluster = new MemoryNodes();
    const client = cluster.client();
    await cluster.time.until(client.routing.ready());
    const sent = watchRequests(cluster);
    // All storage nodes name `storage-shard-9` as the leader. No such node exists.
    const answer = client.router.send(nothing(1), { timeoutUs: 1_000_000 });
    cluster.leaders.set(1, 'storage-shard-9');
    await expect(cluster.time.until(answer)).rejects.toMatchObject({ kind: 'unavailable' });
    expect(sent.length).toBeLessThan(60);
  });

  it('reports a write as unknown, and a read as unavailable, when no answer came back', async () => {
    const cluster = new MemoryNodes();
    const client = cluster.client();
    await cluster.time.until(client.routing.ready());
    cluster.network.fate = ({ protocol, direction }) =>
      protocol === STORAGE && direction === 'down' ? 'lost' : 'delivered';
    const txn = { id: '0'.repeat(32), anchor: 2 };
    const write = client.router.send({
      kind: 'decide',
      shard: 2,
      txn,
      proposal: { state: 'aborted', attempt: 1 },
    });
    await expect(cluster.time.until(write)).rejects.toMatchObject({ kind: 'outcome-unknown' });
    await expect(cluster.time.until(client.router.send(nothing(2)))).rejects.toMatchObject({
      kind: 'unavailable',
    });
    expect(cluster.shards[2]!.state.decision(txn)).toEqual({ state: 'aborted', attempt: 1 });
  });

  it('passes on at once what no other node would answer differently', async () => {
    const cluster = new MemoryNodes();
    const client = cluster.client();
    await cluster.time.until(client.routing.ready());
    const sent = watchRequests(cluster);
    jest.spyOn(cluster.shards[4]!, 'handle').mockImplementation(() => {
      throw new SynodError('wrong-shard', 'the key does not belong to shard 4');
    });
    await expect(cluster.time.until(client.router.send(nothing(4)))).rejects.toMatchObject({
      kind: 'wrong-shard',
    });
    expect(sent).toHaveLength(1);
  });

  it('gives up when it is closed', async () => {
    const cluster = new MemoryNodes();
    const client = cluster.client();
    await cluster.time.until(client.routing.ready());
    cluster.leaders.set(0, undefined);
    const answer = client.router.send(nothing(0));
    await cluster.time.advance(10_000);
    client.close();
    await expect(cluster.time.until(answer, 1_000_000)).rejects.toMatchObject({ kind: 'unavailable' });
  });
});

describe('Routing', () => {
  it('refuses a cluster that hashes keys in another way', async () => {
    const cluster = new MemoryNodes();
    const record = { clusterId: 'memory', shardCount: 8, hash: 'crc16' };
    cluster.coordination.put(clusterKey(), clusterCodec.encode(record));
    const client = cluster.client();
    await expect(cluster.time.until(client.routing.ready())).rejects.toThrow(/crc16.*murmur3/);
  });

  it('keeps a usable map when the cluster is replaced during a split', async () => {
    const cluster = new MemoryNodes();
    const { routing } = cluster.client();
    const { shardCount: root } = await cluster.time.until(routing.ready());
    const members = routing.placementOf(0)!.members;
    const spans = [
      { shard: root, start: 'a' },
      { shard: root + 1, start: 'b', parent: root, pending: true },
      // The watch resumes on the new cluster, at a revision by which the shard above has long been founded there.
      { shard: root + 2, start: 'c', parent: root + 1 },
    ];
    for (const span of spans)
      cluster.coordination.put(spanKey(span.shard), spanCodec.encode({ ...span, end: 'z', version: 1, members }));
    await cluster.time.advance(1_000_000);
    expect(routing.map.pendingChildOf(root)?.shard).toBe(root + 1);
    expect(routing.map.heirsOf(root)).toEqual([root]);
  });

  it('knows no shard before the cluster is bootstrapped', () => {
    const client = new MemoryNodes().client();
    expect(() => client.routing.shardOf(Buffer.from('k'))).toThrow('not bootstrapped yet');
  });
});

it.each([
  ['the running nodes', nodesPrefix(), (routing: Routing): unknown => routing.nodes()],
  ['the records of the store', storePrefix(), (routing: Routing): unknown => routing.store.backups()],
])('routing is not ready, and gives no empty list, until it has read %s', async (_name, prefix, list) => {
  const cluster = new MemoryNodes();
  const range = cluster.coordination.range.bind(cluster.coordination);
  const outage = jest
    .spyOn(cluster.coordination, 'range')
    .mockImplementation((key, ...rest) =>
      key.equals(prefix) ? Promise.reject(new SynodError('unavailable', 'no answer')) : range(key, ...rest),
    );
  const { routing } = cluster.client();
  await cluster.time.advance(1_000_000);
  expect(routing.cluster).toBeUndefined();
  expect(() => list(routing)).toThrow('has not been read yet');
  expect(routing.candidates('mapreduce-master')).toEqual([]);

  outage.mockRestore();
  await cluster.time.until(routing.ready());
  expect(routing.storeState()?.running).toHaveLength(STORAGE_NODES.length);
});

it('a full node stops new data only if it runs the previous release, or if a second one is full', async () => {
  const cluster = new MemoryNodes();
  const { routing } = cluster.client();
  await cluster.time.until(routing.ready());
  const [first = '', second = ''] = STORAGE_NODES;
  const fill = async (nodeId: string, storeVersion: number): Promise<string | undefined> => {
    const node = { ...routing.find('storage-shard', nodeId)!, full: true, storeVersion };
    cluster.coordination.put(nodeKey('storage-shard', nodeId), nodeCodec.encode(node));
    await cluster.time.advance(1_000);
    return routing.blockerOf(0);
  };
  expect(await fill(first, 7)).toBe(first);
  expect(await fill(first, 8)).toBeUndefined();
  expect(await fill(second, 8)).toBe(first);
});
