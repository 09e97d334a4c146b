import { StateBench, compare, get, put, remove, txn, under } from '../testing/state-bench';
import { countRecords } from './key-space';
import type { RangeResult } from './results';

const ORACLE = '\0synod/oracle';
const NODE = '\0synod/nodes/consensus/n1';

/** Returns a state machine that stores internal keys separately from client keys, as every new cluster does. */
function separated(): StateBench {
  const bench = new StateBench();
  expect(bench.apply({ kind: 'separate' })).toEqual({ kind: 'separated', revision: 1n });
  return bench;
}

function entriesOf(bench: StateBench, prefix: string): RangeResult['entries'] {
  const result = bench.range(under(prefix));
  if (result.kind === 'refused') throw new Error(result.error);
  return result.entries;
}

const grant = (bench: StateBench, id: bigint, forCluster?: true): unknown =>
  bench.apply({ kind: 'lease-grant', id, ttlSeconds: 60n, ...(forCluster && { forCluster }) });

// Invariant `metadata-stays-apart`
describe('the key space of clients', () => {
  it('does not change when a service writes the keys of the cluster', () => {
    const bench = separated();
    bench.put(ORACLE, 'bound');
    grant(bench, 7n, true);
    bench.apply(txn([compare(NODE, 'create', 'equal', 0n)], [put(NODE, 'here', { lease: 7n })]));
    expect(bench.put('a', '1')).toMatchObject({ revision: 2n });
    bench.apply({ kind: 'lease-revoke', id: 7n });
    expect(bench.put('a', '2')).toMatchObject({ revision: 3n });
    expect(bench.range(under(''))).toMatchObject({ revision: 3n, count: 1n });
    expect(bench.changes.map(({ revision }) => revision)).toEqual([2n, 3n]);
    expect(bench.list('\0synod/')).toEqual(['\0synod/oracle=bound']);
  });

  it('is used by every request that names a key of a client', () => {
    const bench = separated();
    bench.put(ORACLE, 'bound');
    bench.put('a', '1');
    expect(bench.apply(txn([compare(ORACLE, 'version', 'equal', 0n)], [get('a'), get(ORACLE)]))).toMatchObject({
      succeeded: true,
      responses: [{ count: 1n }, { count: 0n }],
    });
    expect(bench.apply(remove('\0', '\0'))).toMatchObject({ deleted: 1n, revision: 3n });
    expect(bench.list('\0synod/')).toEqual(['\0synod/oracle=bound']);
    expect(bench.apply(txn([], []))).toMatchObject({ revision: 3n });
  });

  it('has leases of its own, with ids that no lease of a service has', () => {
    const bench = separated();
    grant(bench, 7n, true);
    expect(grant(bench, 7n)).toMatchObject({ error: 'lease-exists' });
    grant(bench, 8n);
    bench.apply({ kind: 'lease-checkpoint', leases: [{ id: 7n, remainingSeconds: 5n }] });
    const { keySpaces } = bench.machine;
    expect([...keySpaces.leases(bench.store)].map(({ id, remainingSeconds }) => [id, remainingSeconds])).toEqual([
      [8n, 60n],
      [7n, 5n],
    ]);
  });

  // A member that does not know yet of the separation grants the lease of a service as one of a client.
  it.each([undefined, true] as const)('has a lease if one of its keys is attached to it (%s)', (forCluster) => {
    const bench = separated();
    const holders = (): number[] =>
      [bench.machine.keySpaces.clients, bench.machine.keySpaces.cluster].map(
        (each) => [...each.leases(bench.store)].length,
      );
    grant(bench, 7n, forCluster);
    bench.put(NODE, 'here', { lease: 7n });
    expect(holders()).toEqual([0, 1]);
    bench.put('a', '1', { lease: 7n });
    expect(holders()).toEqual([1, 1]);
    bench.apply({ kind: 'lease-revoke', id: 7n });
    expect([holders(), bench.list(''), bench.list('\0synod/')]).toEqual([[0, 0], [], []]);
    expect(bench.put(NODE, 'here', { lease: 7n })).toMatchObject({ error: 'lease-not-found' });
  });
});

describe('the separation of the key spaces', () => {
  /** Builds a state in the layout of an older release. In that layout, Synod's internal keys and the clients' keys share one key space. */
  function shared(): StateBench {
    const bench = new StateBench();
    grant(bench, 7n);
    bench.put('a', '1');
    bench.put(ORACLE, 'old');
    bench.put(ORACLE, 'bound');
    bench.put(NODE, 'here', { lease: 7n });
    bench.put('\0synod/gone', '1');
    bench.remove('\0synod/gone');
    return bench;
  }

  it('moves the keys of the cluster with their revisions and leases', () => {
    const bench = shared();
    const before = entriesOf(bench, '\0synod/');
    expect(bench.apply({ kind: 'separate' })).toMatchObject({ revision: 8n });
    expect(entriesOf(bench, '\0synod/')).toEqual(before);
    expect(bench.list('')).toEqual(['a=1']);
    expect(bench.changes.at(-1)?.events.map(({ type, entry }) => `${type} ${entry.key.toString()}`)).toEqual([
      `delete ${NODE}`,
      `delete ${ORACLE}`,
    ]);
    expect([...bench.machine.keySpaces.clients.leases(bench.store)]).toEqual([]);
    bench.apply({ kind: 'lease-revoke', id: 7n });
    expect(bench.list('\0synod/')).toEqual(['\0synod/oracle=bound']);
  });

  it('lets services compare revisions as before, and tells them that the history before it is compacted', () => {
    const bench = shared();
    const [, oracle] = entriesOf(bench, '\0synod/');
    bench.apply({ kind: 'separate' });
    const extend = txn([compare(ORACLE, 'mod', 'equal', oracle?.modRevision ?? 0n)], [put(ORACLE, 'more')]);
    expect(bench.apply(extend)).toMatchObject({ succeeded: true, revision: 9n });
    expect(bench.clusterChanges.map(({ revision }) => revision)).toEqual([9n]);
    expect(bench.list('\0synod/', { revision: 7n })).toEqual(['compacted']);
    expect(bench.list('\0synod/', { revision: 8n })).toContain('\0synod/oracle=bound');
  });

  it('keeps a lease for both sides if a client attached a key to the lease of a service', () => {
    const bench = shared();
    bench.put('mine', '1', { lease: 7n });
    bench.apply({ kind: 'separate' });
    bench.apply({ kind: 'lease-revoke', id: 7n });
    expect([bench.list(''), bench.list('\0synod/')]).toEqual([['a=1'], ['\0synod/oracle=bound']]);
  });

  it('happens once', () => {
    const bench = shared();
    bench.apply({ kind: 'separate' });
    bench.put(ORACLE, 'more');
    const changes = bench.changes.length;
    expect(bench.apply({ kind: 'separate' })).toMatchObject({ kind: 'separated', revision: 8n });
    expect([bench.list('\0synod/oracle'), bench.changes.length]).toEqual([['\0synod/oracle=more'], changes]);
  });
});

it("the history of the cluster's own keys covers a limited number of revisions", () => {
  const bench = separated();
  for (let bound = 0; bound < 2_500; bound++) bench.put(ORACLE, `${bound}`);
  const records = [...bench.machine.keySpaces.cluster.records(bench.store, Buffer.alloc(0))];
  expect(countRecords(records, { keys: 0, versions: 0, leases: 0 })).toEqual({ keys: 1, versions: 1_001, leases: 0 });
  const at = (revision: bigint): string[] => bench.list('\0synod/', { revision });
  expect([at(1_600n), at(1_500n)]).toEqual([['\0synod/oracle=1598'], ['compacted']]);
});
