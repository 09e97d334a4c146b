import { DEFAULT_SETTINGS, SERVICES, STORE_VERSION, type SpannedState, withAge } from '@synod/metadata';
import { diagnose, diagnosisOf, diagnosisText } from './diagnosis';
import type { Facts, NodeFacts } from './facts';
import { parseSamples } from './samples';
import { leastOffsetMs } from '../store/clocks';

const NOW_MS = Date.parse('2030-01-01');
const DAY_MS = 86_400_000;
const GIB = 2 ** 30;

/** Returns a store with two shards on the nodes 1, 2 and 3, of which `running` are registered. */
function aStore(running = [1, 2, 3], registration: object = {}): SpannedState {
  const folder = (number: number) => ({ nodeId: `storage-shard-${number}`, incarnation: 'a' });
  const members = [1, 2, 3].map((replicaId) => ({ ...folder(replicaId), replicaId, learner: false }));
  return {
    settings: { ...DEFAULT_SETTINGS, storeVersion: STORE_VERSION },
    nodes: [1, 2, 3].map((number) => ({ ...folder(number), weight: 1, state: 'active' })),
    running: running.map((number) => ({
      ...folder(number),
      service: 'storage-shard',
      address: 'm:2500',
      ...(number === 1 && registration),
    })),
    descriptors: [],
    shards: [0, 1].map((shard) => ({
      report: { shard, version: 0, members, highestId: 3, leader: 'storage-shard-1', bytes: 0 },
      target: undefined,
    })),
  };
}

/** Returns the facts of a healthy cluster with three nodes per service. Applies `change` to the nodes whose ids match `changed`. */
function aCluster(changed = /^$/, change: Partial<NodeFacts> = {}, store = aStore()): Facts {
  const nodes = SERVICES.flatMap((service) =>
    [1, 2, 3].map((number): NodeFacts => {
      const nodeId = `${service}-${number}`;
      const settings = { diskReserveBytes: GIB };
      const healthy = { service, nodeId, address: `m${number}:1`, release: '0.2.0', clockAheadMs: 0, settings };
      return changed.test(nodeId) ? { ...healthy, ...change } : healthy;
    }),
  );
  return { nowMs: NOW_MS, coordination: { state: 'available', store, alarms: [] }, nodes, certificates: [], gaps: [] };
}

const withStore = (store: SpannedState): Facts => aCluster(undefined, {}, store);
const withMetrics = (page: string): Facts => aCluster(/storage-shard-1/, { metrics: parseSamples(page) });
const withExpiry = (days: number): Facts =>
  withMetrics(`synod_certificate_expiry_timestamp_seconds{node="a"} ${(NOW_MS + days * DAY_MS) / 1_000}`);
const withSyncs = (fast: number, all: number): Facts =>
  withMetrics(`synod_wal_sync_seconds_bucket{le="0.1",node="a"} ${fast}
synod_wal_sync_seconds_bucket{le="+Inf",node="a"} ${all}
synod_wal_sync_seconds_count{node="a"} ${all}`);
const withError = (minutesAgo: number): Facts =>
  aCluster(/consensus-1/, {
    log: [{ timeMs: NOW_MS - minutesAgo * 60_000, level: 'error', message: 'oh', fields: {} }],
  });

function summary(facts: Facts): string[] {
  return diagnose(facts).map(({ severity, rule, what }) => `${severity} ${rule}: ${what}`);
}

it('the doctor names the tunnel for running nodes that it cannot reach, and advises no repair', () => {
  const { findings, nodes } = diagnosisOf(
    aCluster(/storage|coordinator/, { outOfReach: 'nothing listens on the port' }),
  );
  expect(findings).toMatchObject([
    { rule: 'nodes-out-of-reach', advice: expect.stringContaining('--tunnel') as unknown },
  ]);
  expect(nodes).toEqual({ known: 15, answering: 9 });
});

it('the doctor names both ends of a broken link, and advises starting neither', () => {
  const end = (number: number) =>
    ({ service: 'consensus', nodeId: `consensus-${number}`, host: `m${number}` }) as const;
  const facts = aCluster(/consensus-2/, { address: undefined, answersPeers: true, notReady: 'it is not registered' });
  const findings = diagnose({ ...facts, brokenLinks: [{ ends: [end(1), end(2)], via: [] }] });
  expect(findings.map(({ rule, what }) => `${rule}: ${what}`)).toEqual([
    'link-broken: The link between consensus-1 and consensus-2 is broken.',
    'node-not-ready: consensus-2 runs, but is not ready: it is not registered.',
  ]);
  expect(findings.map(({ advice }) => advice).join()).not.toMatch(/\bstart\b/i);
});

it('the doctor names a sick machine, and not the nodes that have missed the examination on it', () => {
  const facts = aCluster(/consensus-2/, { down: 'the connection dropped' });
  const nodes = [{ service: 'consensus', nodeId: 'consensus-2' }] as const;
  const findings = diagnose({ ...facts, sickMachines: [{ host: 'm2', nodes, symptom: 'loses-packets' }] });
  expect(findings.map(({ rule, what }) => `${rule}: ${what.split('.')[0]}`)).toEqual([
    'machine-sick: The machine m2 (consensus-2) loses packets',
  ]);
  expect(findings[0]?.advice).not.toMatch(/firewall/);
});

it('the doctor allows that a member whose address it does not know may run', () => {
  const facts = aCluster(/consensus-2/, { address: undefined, down: 'its registration has expired' });
  expect(diagnose(facts)).toMatchObject([
    { rule: 'node-down', advice: expect.stringContaining('If it runs, check its link') as unknown },
  ]);
});

it('the doctor reports a shard that cannot write, unless only this machine cannot reach its leader', () => {
  const unwritable = [{ shard: 1, reason: 'no timestamp' }];
  expect(summary({ ...aCluster(), unwritable })).toEqual([
    'problem shards-cannot-write: 1 of 2 shards cannot write (no timestamp).',
  ]);
  const hidden = aCluster(/storage-shard-1/, { outOfReach: 'no answer' });
  expect(diagnose({ ...hidden, unwritable })).toMatchObject([{ rule: 'nodes-out-of-reach' }]);
});

it('the doctor warns of a follower that is an hour behind, and only shows a saved backup of that age', () => {
  const backups = (['follow', 'save'] as const).map((kind) =>
    withAge({ kind, place: 's3://vault', host: 'm', momentMs: NOW_MS - 3_600_000 }, NOW_MS),
  );
  const facts = { ...aCluster(), backups };
  expect(summary(facts)).toEqual([
    'warning backup-behind: A backup is behind: restorable to 1h ago, followed in s3://vault.',
  ]);
  expect(diagnosisText(diagnosisOf(facts), {})).toContain('backup: restorable to 1h ago, saved in s3://vault');
});

/** Returns a cluster in which one member has logged overloads that have just ended. */
function withOverloads(...overloads: { refused: number; durationMs: number }[]): Facts {
  const cause = { request: 'KV/Put', client: 'app:4711' };
  const log = overloads.flatMap(({ refused, durationMs }) => [
    { timeMs: NOW_MS - durationMs, level: 'warn', message: 'overloaded: shedding requests', fields: cause },
    {
      timeMs: NOW_MS,
      level: 'info',
      message: 'the overload has ended',
      fields: { ...cause, refused: String(refused), durationMs: String(durationMs) },
    },
  ]);
  return aCluster(/consensus-1/, { log });
}

it.each<[string, Facts]>([
  ['a healthy cluster', aCluster()],
  ['members in place of etcd', { ...withStore({ ...aStore([]), shards: [] }), nodes: aCluster().nodes.slice(0, 3) }],
  ['a certificate with 31 days left', withExpiry(31)],
  ['a disk with five reserves left', withMetrics(`synod_filesystem_free_bytes ${5 * GIB}`)],
  ['a store at 70 % of its quota', withMetrics('synod_store_in_use_bytes 70\nsynod_store_quota_bytes 100')],
  ['a few slow syncs among few', withSyncs(5, 10)],
  ['a few slow syncs among many', withSyncs(99_900, 100_000)],
  ['a commit in progress', withMetrics('synod_transactions_in_doubt{group="1"} 4')],
  ['a clock that is two seconds off', aCluster(/-1/, { clockAheadMs: 2_000 })],
  ['timestamps after a few elections', { ...aCluster(), timestampAheadMs: 9_000 }],
  ['an old error', withError(16)],
])('the doctor finds nothing in %s', (_, facts) => {
  expect(summary(facts)).toEqual([]);
});

it.each<[string, Facts]>([
  ['problem node-down: consensus-2 does not answer at m2:1: silence.', aCluster(/consensus-2/, { down: 'silence' })],
  [
    'problem node-not-ready: consensus-2 runs, but is not ready: cut off',
    aCluster(/consensus-2/, { notReady: 'cut off' }),
  ],
  ['problem under-replicated: 2 of 2 shards', withStore(aStore([1, 2]))],
  ['problem shards-unavailable: 2 of 2 shards', withStore(aStore([1]))],
  ['problem no-shards: The store has no shards yet. It has 2', withStore({ ...aStore([1, 2]), shards: [] })],
  [
    'problem rows-disputed: The replicas of 2 of 2 shards differ',
    withStore({
      ...aStore(),
      shards: aStore().shards.map((each) => ({
        ...each,
        report: { ...each.report, dispute: { keys: 1, wholeShard: false } },
      })),
    }),
  ],
  [
    'warning comparison-pending: 2 of 2 shards',
    withStore({ ...aStore(), settings: { ...aStore().settings, comparesAfterUpgrade: true } }),
  ],
  [
    'problem disk-full: The disk of storage-shard-1 is full, so the cluster works without it, and survives no further failure.',
    withStore(aStore(undefined, { full: true })),
  ],
  [
    'problem disk-full: The disk of consensus-2 is full, so the cluster works without it, and survives no further failure.',
    aCluster(/consensus-2/, { full: true, notReady: 'the disk of this member is full' }),
  ],
  [
    'warning disk-nearly-full: The disk of storage-shard-1 has 3 GiB',
    withMetrics(`synod_filesystem_free_bytes ${3 * GIB}`),
  ],
  ['warning quota-nearly-used', withMetrics('synod_store_in_use_bytes 90\nsynod_store_quota_bytes 100')],
  ['problem corruption: storage-shard-1', withMetrics('synod_harm_found 1')],
  ['warning quarantine: storage-shard-1', withMetrics('synod_harmed_folders 1')],
  [
    'warning certificate-expiry: Certificates need renewal: storage-shard-1. The first expires on 2030-01-30',
    withExpiry(29),
  ],
  ['problem certificate-expiry', withExpiry(6)],
  ['warning slow-syncs: Since storage-shard-1 started, 20 of 1000 syncs', withSyncs(980, 1_000)],
  ['problem overloaded: storage-shard-1 is overloaded.', withMetrics('synod_overloaded 1')],
  [
    'warning overloaded: consensus-1 was overloaded in the last 15 minutes. It refused mostly KV/Put from app:4711.',
    withOverloads({ refused: 100, durationMs: 20 }, { refused: 1, durationMs: 0 }),
  ],
  ['warning overloaded: consensus-1 was overloaded', withOverloads({ refused: 30, durationMs: 20 * 60_000 })],
  ['warning transactions-in-doubt: storage-shard-1 has 2', withMetrics('synod_transactions_overdue{group="1"} 2')],
  ['warning recent-errors: consensus-1 has logged 1 error', withError(14)],
  [
    'warning mixed-releases: The nodes run different releases: 0.3.0 (consensus-1);',
    aCluster(/consensus-1/, { release: '0.3.0' }),
  ],
  ["problem cluster-time: The cluster's time is 5m ahead", { ...aCluster(), timestampAheadMs: 300_000 }],
  ["problem cluster-time: The cluster's time is 5m behind", { ...aCluster(), timestampAheadMs: -300_000 }],
  ['warning clock-skew: The clock of consensus-1 is 1m behind', aCluster(/consensus-1/, { clockAheadMs: -60_000 })],
  ['problem clock-skew: The clock of consensus-1 is 8h ahead', aCluster(/consensus-1/, { clockAheadMs: 28_800_000 })],
  ['warning clock-skew: The clock of this machine is 1m behind', aCluster(/./, { clockAheadMs: 60_000 })],
  ['warning moves-paused', withStore({ ...aStore(), settings: { ...aStore().settings, paused: true } })],
  ['warning upgrade-pending', withStore({ ...aStore(), settings: { ...aStore().settings, storeVersion: 1 } })],
  ['warning service-missing: No mapreduce-worker runs', { ...aCluster(), nodes: aCluster().nodes.slice(0, -3) }],
  [
    'problem alarm: The alarm NOSPACE is raised for c1',
    {
      ...aCluster(),
      coordination: { state: 'available', store: aStore(), alarms: [{ member: 'c1', type: 'NOSPACE' }] },
    },
  ],
  [
    'problem certificate-expiry: Certificates need renewal: user root. The first expired',
    {
      ...aCluster(),
      certificates: [{ holder: { kind: 'user', name: 'root' }, file: '', notAfter: new Date(0), state: 'expired' }],
    },
  ],
])('the doctor finds only this: %s', (expected, facts) => {
  expect(summary(facts)).toEqual([expect.stringContaining(expected)]);
});

it('a few refusals in a short stall are no finding, and neither is an old overload', () => {
  expect(summary(withOverloads({ refused: 10, durationMs: 1_502 }))).toEqual([]);
  expect(summary({ ...withOverloads({ refused: 1_000, durationMs: 9_000 }), nowMs: NOW_MS + 16 * 60_000 })).toEqual([]);
});

it('without a majority, the doctor names the cause and none of its effects', () => {
  const { nodes, ...facts } = aCluster(/consensus-[12]/, { down: 'silence' });
  const findings = diagnose({
    ...facts,
    coordination: { state: 'no-majority' },
    nodes: nodes.map((node) => ({
      ...node,
      notReady: 'no leader',
      metrics: [{ name: 'synod_overloaded', labels: '', value: 1 }],
    })),
  });
  expect(findings.map(({ rule }) => rule)).toEqual(['no-majority', 'node-down', 'node-down']);
  expect(findings[0]?.advice).toMatch(/^Start consensus-1 and consensus-2\./);
});

it('a stopped cluster is one finding, plus one for each node that ended with an error', () => {
  const { nodes, ...facts } = aCluster(/consensus-1/, { logFile: { path: 'a.log', lines: ['{}', 'error: no disk'] } });
  const coordination = { state: 'unreachable', reason: 'silence' } as const;
  expect(summary({ ...facts, coordination, nodes: nodes.map((node) => ({ ...node, down: 'silence' })) })).toEqual([
    'problem unreachable: No consensus member answers (silence).',
    'problem node-down: consensus-1 does not answer at m1:1: silence. It ended with "error: no disk".',
  ]);
});

it("the text joins equal gaps, and drops a node's control characters", () => {
  const gaps = ['b', 'a'].map((nodeId) => ({ nodeId, what: 'log', reason: 'no\u001b[2J right' }));
  expect(diagnosisText(diagnosisOf({ ...aCluster(), gaps }), {})).toBe(
    'not checked: log of a, b: no [2J right\n\n15 of 15 nodes answered. Nothing wrong was found.\n',
  );
});

it('neither a slow answer nor the rounding of a date looks like a wrong clock', () => {
  expect(leastOffsetMs(10_000, 10_999, 30_000)).toBe(0);
  expect(leastOffsetMs(30_000, 10_999, 30_000)).toBe(0);
  expect(leastOffsetMs(35_000, 10_999, 30_000)).toBe(5_000);
  expect(leastOffsetMs(5_000, 11_000, 30_000)).toBe(-5_000);
});

describe('a majority on one machine', () => {
  it.each([
    [/storage-shard-2/, 'the replicas of shards 0, 1.'],
    [/consensus-2/, 'the consensus members.'],
  ])('is reported if %s runs on the first machine', (moved, what) => {
    expect(summary(aCluster(moved, { address: 'M1:2' }))).toEqual([
      expect.stringContaining(`warning majority-on-one-machine: The machine m1 has a majority of ${what}`),
    ]);
  });

  it('is no finding if the cluster has only that machine, under any of its names', () => {
    const facts = aCluster();
    const nodes = facts.nodes.map((node, at) => ({ ...node, address: `${at % 3 ? '127.0.0.1' : 'localhost'}:${at}` }));
    expect(summary({ ...facts, nodes })).toEqual([]);
  });
});

it('the doctor names the machine whose connections a node has closed', () => {
  const fields = { kind: 'connections', from: 'app' };
  const closedAt = (timeMs: number): Facts =>
    aCluster(/consensus-1/, { log: [{ timeMs, level: 'warn', message: 'refused a caller', fields }] });
  expect(summary(closedAt(NOW_MS))).toEqual([expect.stringMatching(/^warning too-many-connections: .* from app\.$/)]);
  expect(summary(closedAt(NOW_MS - DAY_MS))).toEqual([]);
});

it('shards have no majority as soon as their nodes are down, while these are still registered', () => {
  const findings = summary(aCluster(/storage-shard-[23]/, { down: 'silence' })).join('\n');
  expect(findings).toContain('problem shards-unavailable: 2 of 2 shards');
  expect(findings).not.toContain('under-replicated');
});
