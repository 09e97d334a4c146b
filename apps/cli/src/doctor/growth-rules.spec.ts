import type { CountedQueue, Facts, NodeFacts } from './facts';
import { GROWTH_RULES } from './growth-rules';
import { parseSamples } from './samples';

const MIB = 2 ** 20;
const DAY_MS = 86_400_000;
const NO_FACTS: Facts = { nowMs: 0, coordination: { state: 'no-majority' }, nodes: [], certificates: [], gaps: [] };

function members(
  { mib = 512, quota = String(2_048 * MIB), revision = 4e6, compacted = -1 },
  change: Partial<NodeFacts> = {},
): Facts {
  const metrics = parseSamples(`synod_store_in_use_bytes ${mib * MIB}
synod_store_quota_bytes ${quota}
synod_coordination_revision ${revision}
etcd_debugging_mvcc_compact_revision ${compacted}`);
  return {
    ...NO_FACTS,
    nodes: ['a', 'b'].map((nodeId) => ({ service: 'consensus', nodeId, settings: {}, metrics, ...change })),
  };
}

function queues(...all: Partial<CountedQueue>[]): Facts {
  const filled = all.map((queue, index) => ({ name: `q${index}`, waiting: 0, dead: 0, lagMs: 0, ...queue }));
  return { ...NO_FACTS, queues: { count: filled.length, filled } };
}

function summary(facts: Facts): string[] {
  return GROWTH_RULES.flatMap((rule) => rule(facts) ?? []).map(({ rule, what }) => `${rule}: ${what}`);
}

it.each<[string, Facts, RegExp]>([
  ['a history at a quarter of the quota', members({}), /^history-grows: .* 512 MiB with 4000000 revisions/],
  ['a history under a small quota', members({ mib: 2, quota: String(8 * MIB) }), /^history-grows/],
  ['a history without a quota', members({ quota: '+Inf' }), /^history-grows/],
  ['a history that was compacted long ago', members({ revision: 900, compacted: 100 }), /800 revisions/],
  ['a history since a restore', members({ revision: 1.004e9, compacted: 1e9 }), / 4000000 revisions/],
  ['dead letters', queues({ dead: 10_000 }, { waiting: 1 }), /^dead-letters: .*: 10000 in "q0"\.$/],
  [
    'dead letters in several queues',
    queues(...[1_000, 4_000, 2_000, 3_000].map((dead) => ({ dead }))),
    /4000 in "q1", 3000 in "q3", 2000 in "q2", and more in 1 other queue\.$/,
  ],
  ['an old backlog', queues({ waiting: 10_000, lagMs: DAY_MS + 1 }), /^queue-backlog: .*10000 in "q0"/],
  ['many queues', { ...NO_FACTS, queues: { count: 1_001, filled: [] } }, /^many-queues: .* 1001 queues/],
])('the doctor warns of %s', (_, facts, text) => {
  expect(summary(facts)).toEqual([expect.stringMatching(text)]);
});

it.each<[string, Facts]>([
  ['a small history', members({ mib: 511 })],
  ['a history that a client compacts', members({ compacted: 3.9e6 })],
  ['a history that the members compact', members({}, { settings: { retention: { mode: 'periodic' } } })],
  ['members whose settings it cannot read', members({}, { settings: undefined })],
  ['few dead letters', queues({ dead: 9_999 })],
  ['dead letters that expire', queues({ dead: 50_000, deadLetterTtlMs: DAY_MS })],
  ['a burst of messages', queues({ waiting: 500_000, lagMs: DAY_MS }, { waiting: 5, lagMs: 9 * DAY_MS })],
  ['a thousand queues', { ...NO_FACTS, queues: { count: 1_000, filled: [] } }],
])('the doctor is silent about %s', (_, facts) => {
  expect(summary(facts)).toEqual([]);
});
