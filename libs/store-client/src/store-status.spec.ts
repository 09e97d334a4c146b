import { nodeKey } from '@synod/metadata';
import { STORAGE_NODES, storageAddress } from '@synod/routing/testing';
import { MemoryCluster } from './testing/memory-cluster';

const [FIRST, ...OTHERS] = STORAGE_NODES;
let cluster: MemoryCluster;

beforeEach(() => {
  cluster = new MemoryCluster(1);
});

function silence(nodes: readonly string[]): void {
  cluster.network.fate = ({ server }) => (nodes.map(storageAddress).includes(server) ? 'lost' : 'delivered');
}

async function shardStatus(): Promise<unknown> {
  const { shards } = await cluster.time.until(cluster.client().status());
  return shards.map(({ leader, unanswered }) => leader ?? (unanswered ? 'no answer' : 'no leader')).join();
}

describe('the status of a shard', () => {
  it('is "no answer" if its leader is silent', async () => {
    cluster.leaders.set(0, FIRST);
    silence([FIRST]);
    expect(await shardStatus()).toBe('no answer');
  });

  it('is "no answer" if one replica knows no leader, and a silent majority may have one', async () => {
    cluster.leaders.set(0, undefined);
    silence(OTHERS);
    expect(await shardStatus()).toBe('no answer');
  });

  it('is "no leader" if a majority says so', async () => {
    cluster.leaders.set(0, undefined);
    silence([FIRST]);
    expect(await shardStatus()).toBe('no leader');
  });

  it('is "no leader" if the only running replica says so', async () => {
    cluster.leaders.set(0, undefined);
    const success = OTHERS.map((node) => ({ kind: 'delete', key: nodeKey('storage-shard', node) }) as const);
    await cluster.coordination.transaction({ compare: [], success, failure: [] });
    silence(OTHERS);
    expect(await shardStatus()).toBe('no leader');
  });
});
