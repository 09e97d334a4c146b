import { Ring, tokenOfShard, type RingNode } from './ring';

const named = (count: number): RingNode[] => Array.from({ length: count }, (_, index) => ({ id: `s${index + 1}` }));
const owners = (ring: Ring): string[] =>
  Array.from({ length: 4_096 }, (_, shard) => (ring.walk(tokenOfShard(shard)).next().value as RingNode).id);

describe('Ring', () => {
  it('does not depend on the order of the nodes', () => {
    expect(owners(new Ring(named(5).reverse()))).toEqual(owners(new Ring(named(5))));
  });

  // Karger et al., §4, "monotonicity": when a node joins, shards move only to that node.
  it('moves about 1/N of the shards to a new node, and no others', () => {
    const ring = new Ring(named(4));
    const before = owners(ring);
    const after = owners(new Ring(named(5)));
    const moved = after.filter((owner, shard) => owner !== before[shard]);
    expect(new Set(moved)).toEqual(new Set(['s5']));
    expect(moved.length / before.length).toBeGreaterThan(0.16);
    expect(moved.length / before.length).toBeLessThan(0.25);
  });

  it('moves only the shards of a node that leaves, and spreads them over the other nodes', () => {
    const ring = new Ring(named(5));
    const before = owners(ring);
    const after = owners(new Ring(named(5).filter(({ id }) => id !== 's3')));
    const moved = after.filter((owner, shard) => owner !== before[shard]);
    expect(before.filter((owner) => owner === 's3')).toHaveLength(moved.length);
    expect(new Set(moved)).toEqual(new Set(['s1', 's2', 's4', 's5']));
  });

  it('gives a node of twice the weight about twice as many shards', () => {
    const counts = new Map<string, number>();
    const ring = new Ring([{ id: 'heavy', weight: 2 }, { id: 'a' }, { id: 'b' }]);
    for (const owner of owners(ring)) counts.set(owner, (counts.get(owner) ?? 0) + 1);
    expect((counts.get('heavy') ?? 0) / 4_096).toBeGreaterThan(0.43);
    expect((counts.get('heavy') ?? 0) / 4_096).toBeLessThan(0.57);
  });

  it('visits every node once', () => {
    expect([...new Ring(named(4)).walk(7)].map(({ id }) => id).sort()).toEqual(['s1', 's2', 's3', 's4']);
  });

  it('rejects repeated ids and weights of zero', () => {
    expect(() => new Ring([{ id: 'a' }, { id: 'a' }])).toThrow('ring-nodes-are-distinct');
    expect(() => new Ring([{ id: 'a', weight: 0 }])).toThrow('ring-weights-are-positive');
  });
});
