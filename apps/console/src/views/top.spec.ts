import type { Observer } from '../cluster/observer';
import type { Top } from '../api';
import { readTop } from './top';

const HOUR_MS = 3_600_000;

function topOf(coveredMs: Record<string, number>): Promise<Top> {
  const figures = { calls: 1, cpuUs: 1, timeUs: 1, latencyUsMax: 1, rowsExamined: 0, rowsReturned: 0, writtenBytes: 0 };
  const account = { ...figures, conflicts: 0, refusals: 0, failures: 0, slowCalls: 0, labels: { user: 'ann' } };
  const call = ({ nodeId }: { nodeId: string }): Promise<object> =>
    Promise.resolve({ accounts: [account], slowQueries: [], coveredMs: coveredMs[nodeId], ownOnly: false });
  const nodes = Object.keys(coveredMs).map((nodeId) => ({ nodeId, health: 'up', address: nodeId }));
  const observer = { nodesOf: () => Promise.resolve(nodes), connection: { nodes: { call } } };
  return readTop(observer as unknown as Observer, { by: 'all', sort: 'cpu', last: 'hour' });
}

it('Top names the busiest caller only if all nodes cover about the same time', async () => {
  expect(await topOf({ s1: HOUR_MS, s2: HOUR_MS })).toMatchObject({ recentStarts: [], highest: [{ figure: 'cpu' }] });
  expect(await topOf({ s1: HOUR_MS, s2: 9_000 })).toMatchObject({
    recentStarts: [{ node: 's2', coveredMs: 9_000 }],
    highest: [],
  });
});
