import { avoidedNodes, sickMachines } from './avoided-nodes';
import { brokenLinks } from './broken-links';
import type { NodeRegistration, Service } from './metadata';

const SERVICES: Record<string, Service> = { m: 'consensus', s: 'storage-shard', t: 'txn-coordinator' };

/** Returns three machines. The nodes of the second report the `sick` nodes of their own service. */
function machines(hostOf: (machine: number) => string, sick: string[]): NodeRegistration[] {
  return [1, 2, 3].flatMap((machine) =>
    Object.entries(SERVICES).map(([letter, service], index) => ({
      service,
      nodeId: `${letter}${machine}`,
      incarnation: 'disk',
      address: `${hostOf(machine)}:${machine}${index}`,
      sickPeers: sick
        .filter((nodeId) => machine === 2 && nodeId.startsWith(letter))
        .map((nodeId) => ({ nodeId, symptom: 'stalls' as const })),
    })),
  );
}

const apart = (machine: number) => `Host-${machine}`;
const idsOf = (nodes: readonly { nodeId: string }[]) => nodes.map(({ nodeId }) => nodeId).join(' ');
const named = (nodes: NodeRegistration[]) => sickMachines(nodes).map(({ host, nodes }) => [host, idsOf(nodes)]);

it('a machine whose member and storage node are sick takes its coordinator along', () => {
  expect(named(machines(apart, ['m1', 's1']))).toEqual([['host-1', 'm1 s1 t1']]);
});

it('a sick node stands alone if its host has a sound one', () => {
  expect(named(machines(apart, ['s1']))).toEqual([[undefined, 's1']]);
  expect(named(machines(() => '127.0.0.1', ['m1', 's1']))).toEqual([
    [undefined, 'm1'],
    [undefined, 's1'],
  ]);
});

it('a sick member is named although it has lost its registration', () => {
  const nodes = machines(apart, ['m1', 's1']).filter(({ nodeId }) => nodeId !== 'm1');
  expect(named(nodes)).toEqual([
    ['host-1', 's1 t1'],
    [undefined, 'm1'],
  ]);
});

it('the report of a node without peers counts for nothing', () => {
  expect(named(machines(apart, ['t1']))).toEqual([]);
});

it('a cordon names a node, or all nodes of a host', () => {
  expect(idsOf(avoidedNodes(machines(apart, ['s3']), ['HOST-1', 't2']))).toBe('m1 s1 t1 t2 s3');
});

it('the links of a sick machine are not reported as broken', () => {
  const unreachable = ['s1', 's3'].map((nodeId) => ({ service: 'storage-shard' as const, nodeId }));
  const nodes = machines(apart, ['m1', 's1']).map((node) => (node.nodeId === 't2' ? { ...node, unreachable } : node));
  expect(brokenLinks(nodes).map(({ ends }) => idsOf(ends))).toEqual(['s3 t2']);
});
