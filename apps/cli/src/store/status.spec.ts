import { ORDERED_SPAN } from '@synod/messages';
import { DEFAULT_SETTINGS, STORE_VERSION, type SpannedState, withAge } from '@synod/metadata';
import { MoveProgress } from './move-progress';
import { movesText } from './moves';
import { summarizeNodes } from './node-summary';
import { shardsText } from './shards';
import { problemsOf, type Status, statusText } from './status';

const MIB = 1 << 20;

/** Returns the node id and incarnation for a disk name. For example, `c` is the first disk of node c, and `c2` is its replacement. */
const folder = (name: string) => ({ nodeId: name.slice(0, 1), incarnation: name });

/** Returns a store state with two shards of 99 MiB each. Both shards have a replica on each of the `members`. */
function aStore(members: string[], running = members): SpannedState {
  const current = new Map([...members, ...running].map(folder).map((each) => [each.nodeId, each]));
  const voters = members.map((name, index) => ({ ...folder(name), replicaId: index + 1, learner: false }));
  return {
    settings: { ...DEFAULT_SETTINGS, storeVersion: STORE_VERSION, moveBytesPerSecond: 10 * MIB },
    nodes: [...current.values()].map((each) => ({ ...each, weight: 1, state: 'active' })),
    running: running.map((name) => ({ ...folder(name), service: 'storage-shard', address: `${name}:2500` })),
    descriptors: [],
    shards: [0, 1].map((shard) => ({
      report: { shard, version: 0, members: voters, highestId: voters.length, leader: 'a', bytes: 99 * MIB },
      target: undefined,
    })),
  };
}

/** Returns a store in which node c has a new disk, and is receiving shard 0. */
function repairing(sentBytes: number): SpannedState {
  const store = aStore(['a', 'b', 'c'], ['a', 'b', 'c2']);
  const learner = { ...folder('c2'), replicaId: 4, learner: true };
  const copying = store.shards.slice(0, 1).map(({ report }) => ({
    report: { ...report, version: 1, members: [...report.members, learner], sentBytes },
    target: { shard: 0, move: { version: 0, add: folder('c2'), remove: 3 } },
  }));
  return { ...store, shards: [...copying, ...store.shards.slice(1)] };
}

function statusOf(store: SpannedState, leaders: (string | undefined)[] = ['a', 'a']): Status {
  return {
    cluster: { clusterId: 'c1', shardCount: 2, hash: 'murmur3' },
    nodes: [
      ...store.running,
      { ...folder('m'), service: 'consensus', address: 'm:2379', release: '0.3.0', commit: 'abcd' },
    ],
    shards: leaders.map((leader, shard) => ({ shard, replicas: [], leader })),
    store,
    alarms: [],
    backups: [],
  };
}

describe('synod status', () => {
  it('tells a shard that gave no answer from a shard without a leader', () => {
    const shards = [
      { shard: 0, replicas: [], leader: undefined, unanswered: true } as const,
      { shard: 1, replicas: [], leader: undefined },
    ];
    const status = { ...statusOf(aStore(['a'])), shards };
    expect(problemsOf(status)).toEqual(['1 of 2 shards have no leader', '1 of 2 shards gave no answer in time']);
    expect(shardsText(status)).toMatch(/^0 .*\(no answer\).*\n1 .*\(none\)/m);
  });

  it('shows the age of each backup, and counts none as a problem', () => {
    const backups = (
      [
        { kind: 'follow', place: 's3://vault/a', momentMs: 7_195_000 },
        { kind: 'follow', place: '/b', momentMs: 6_899_000 },
        { kind: 'follow', place: '/c' },
        { kind: 'save', place: '/d', momentMs: 1 },
      ] as const
    ).map((backup) => withAge({ ...backup, host: 'm' }, 7_200_000));
    const status = { ...statusOf(aStore(['a', 'b', 'c'])), backups };
    expect(statusText(status, {}).split('\n').slice(1, 6)).toEqual([
      'backup: restorable to 5s ago, followed in s3://vault/a',
      'backup is behind: restorable to 5m1s ago, followed in /b on m',
      'backup is behind: nothing to restore yet in /c on m',
      'backup: restorable to 1h59m ago, saved in /d on m',
      '',
    ]);
    expect(problemsOf(status)).toEqual([]);
  });

  it('gives a store with one replica no hint about backups', () => {
    expect(statusText(statusOf(aStore(['a'])), {})).not.toContain('backup');
  });

  it('names a storage node that does not run, and counts its replicas', () => {
    expect(statusText(statusOf(aStore(['a', 'b', 'c'], ['a', 'b']), ['a', undefined]), {}).split('\n')).toEqual([
      'cluster c1: 1 of 2 shards have no leader; 2 of 2 shards are under-replicated',
      expect.stringMatching(/^hint: the cluster knows of no backup/),
      '',
      'service        node  address      release',
      'consensus      m     m:2379       0.3.0 (abcd)',
      'storage-shard  a     a:2500                     2 replicas, leads 1',
      'storage-shard  b     b:2500                     2 replicas, leads 0',
      'storage-shard  c     not running                2 replicas, leads 0',
      '',
    ]);
  });

  it.each([[['a']], [['a', 'b', 'c']]])('finds no problem if every shard is on the running nodes %j', (members) => {
    expect(problemsOf(statusOf(aStore(members)))).toEqual([]);
  });

  it('counts neither a replica on a replaced disk nor a learner', () => {
    expect(problemsOf(statusOf(repairing(0)))).toEqual(['2 of 2 shards are under-replicated']);
  });

  it('reports every alarm, and escapes the name of its member', () => {
    const alarms = [
      { type: 'NOSPACE', member: 'm\u001b' },
      { type: 'CORRUPT', member: null },
    ];
    expect(problemsOf({ ...statusOf(aStore(['a'])), alarms })).toEqual([
      'the alarm NOSPACE is raised for m\\x1b',
      'the alarm CORRUPT is raised for the cluster',
    ]);
  });

  it('reports disputed rows as a problem, and a pending comparison as a note', () => {
    const store = aStore(['a']);
    const shards = store.shards.map(({ report }) => ({
      report:
        report.shard === 0
          ? { ...report, dispute: { keys: 1, wholeShard: false } }
          : { ...report, comparedAfterUpgrade: true },
      target: undefined,
    }));
    const status = statusOf({ ...store, shards, settings: { ...store.settings, comparesAfterUpgrade: true } });
    expect(problemsOf(status)).toEqual(['1 of 2 shards do not serve rows in which their replicas differ']);
    expect(statusText(status, {})).toContain('1 of 2 shards have yet to compare their replicas after the upgrade');
  });

  it('reports shards that have a leader, but cannot write', () => {
    const unwritable = [{ shard: 1, reason: 'no timestamp\u001b' }];
    expect(problemsOf({ ...statusOf(aStore(['a'])), unwritable })).toEqual([
      '1 of 2 shards cannot write (no timestamp\\x1b)',
    ]);
  });

  it("names a wrong clock, and a cluster's time that is ahead", () => {
    const status = statusOf(aStore(['a']));
    const withClock = (wrong: RegExp): Status['nodes'] =>
      status.nodes.map((node) => ({ ...node, clockAheadMs: wrong.test(node.nodeId) ? -3_600_000 : 0 }));
    expect(problemsOf({ ...status, nodes: withClock(/^a$/) })).toEqual(['the clock of a is 1h behind the others']);
    // Only the clock of this machine is wrong.
    expect(problemsOf({ ...status, nodes: withClock(/./) })).toEqual([]);
    expect(problemsOf({ ...status, timeAheadMs: 300_000 })).toEqual(["the cluster's time is 5m ahead of the clocks"]);
  });

  it('names the link to a member that is cut off, but not to one that is down', () => {
    const status = statusOf(aStore(['a']));
    const unreachable = [{ service: 'consensus', nodeId: 'n' }] as const;
    const nodes = status.nodes.map((node) => (node.nodeId === 'm' ? { ...node, unreachable } : node));
    expect(problemsOf({ ...status, nodes })).toEqual([]);
    const cutOff = [{ ...unreachable[0], address: 'n:2379', isPeerAddress: false }];
    expect(problemsOf({ ...status, nodes, cutOff })).toEqual(['the link between m and n is broken']);
    expect(statusText({ ...status, nodes, cutOff }, {})).toMatch(
      /^consensus +n +n:2379 +runs, but is not registered$/m,
    );
  });

  it('gives the links between two machines one sentence', () => {
    const status = statusOf(aStore(['a', 'b', 'c']));
    const unreachable = [{ service: 'storage-shard', nodeId: 'b', via: 'm' }] as const;
    const nodes = status.nodes.map((node) =>
      ['a', 'c'].includes(node.nodeId) ? { ...node, address: 'left:1', unreachable } : node,
    );
    expect(problemsOf({ ...status, nodes })).toEqual([
      '2 links between the machines b and left are broken: a and b (relayed by m), b and c (relayed by m)',
    ]);
  });

  it('gives a hint, and finds no problem, if only this machine needs a relay to a node', () => {
    const indirect = [
      { service: 'storage-shard', nodeId: 'a', via: 'm' },
      { service: 'txn-coordinator', nodeId: 'dead' },
    ] as const;
    const status = { ...statusOf(aStore(['a'])), indirect };
    expect(problemsOf(status)).toEqual([]);
    expect(statusText(status, {})).toContain('hint: this machine reaches a only through a consensus member');
  });

  it('reports a full disk', () => {
    const store = aStore(['a']);
    const full = { ...store, running: store.running.map((node) => ({ ...node, full: true })) };
    expect(problemsOf(statusOf(full))).toEqual([
      expect.stringMatching(/^the disk of a is full, so \d+ of \d+ shards refuse new data$/),
    ]);
    expect(summarizeNodes(full)).toMatchObject([{ health: 'full' }]);
  });
});

it('synod shards marks lost replicas and learners', () => {
  expect(shardsText(statusOf(repairing(0)))).toContain('a b c(lost) c(learner)');
});

it('synod shards says why a large shard does not split, and the status finds no fault in it', () => {
  const small = aStore(['a', 'b', 'c']);
  const { report } = small.shards[0]!;
  const root = { shard: 1, version: 1, members: report.members, ...ORDERED_SPAN };
  const withSizes = (sizes: number[], more: Partial<SpannedState>): Status => {
    const shards = sizes.map((bytes, shard) => ({ report: { ...report, shard, bytes }, target: undefined }));
    return statusOf({ ...small, shards, descriptors: [root], ...more });
  };
  const whole = withSizes([2 ** 33, 2 ** 33], {});
  expect(shardsText(whole)).toMatch(/\nshard 1 is larger than 4.* GiB, .*every node holds every shard.* 16.* GiB\n$/);
  expect(problemsOf(whole)).toEqual([]);
  const waiting = withSizes([2 ** 33, 2 ** 33, 0], {
    settings: { ...small.settings, autoSplits: true, lastingNodes: 4 },
    descriptors: [root, { ...root, shard: 2, start: `${root.start}b/`, parent: 1, pending: true }],
  });
  expect(shardsText(waiting)).toMatch(/\nshard 0 is larger than .*: shards split in turns\n$/);
  const set = withSizes([2 ** 33, 2 ** 33], { settings: { ...small.settings, splitBytes: 2 ** 30 } });
  expect(shardsText(set)).not.toContain('larger');
});

describe('synod moves', () => {
  it('derives the shortest time from the rate limit', () => {
    expect(movesText(repairing(48 * MIB)).split('\n')).toEqual([
      'shard  from  to  phase    copied',
      '0      c     c   copying  48 MiB of 99 MiB',
      '1      c     c   waiting  0 B of 99 MiB',
      '',
      '2 moves and 150 MiB left, at least 15s',
      '',
    ]);
  });

  it('derives the time left from the observed speed, and ignores the time of a pause', () => {
    const progress = new MoveProgress();
    const store = repairing(0);
    progress.observe(store, 0);
    const paused = { ...store, settings: { ...store.settings, paused: true } };
    expect(progress.observe(paused, 500_000).text).toMatch(/left, paused until ".*synod moves resume"$/);
    expect(progress.observe(repairing(50 * MIB), 530_000)).toEqual({
      share: 0.25,
      text: '2 moves and 148 MiB left, about 1m30s',
    });
  });
});
