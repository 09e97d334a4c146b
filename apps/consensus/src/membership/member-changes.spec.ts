import { initialConfiguration } from '@synod/paxos';
import type { GroupConfiguration, GroupMember } from '@synod/groups';
import { nextConfiguration, type MemberOperation, type MemberView } from './member-changes';

const initial: GroupConfiguration = initialConfiguration(
  [1, 2, 3].map((replicaId) => ({ replicaId, nodeId: `n${replicaId}`, incarnation: `d${replicaId}` })),
);

/** Builds a leader's view of the cluster. By default, all members are connected and up to date. */
function view(configuration: GroupConfiguration, others: Partial<MemberView> = {}): MemberView {
  return {
    configuration,
    addressOf: ({ address, nodeId }) => address ?? `${nodeId}:2380`,
    isConnected: ({ nodeId }) => nodeId !== undefined,
    chosenThrough: 1_000,
    progressOf: () => 1_000,
    strict: true,
    ...others,
  };
}

function after(configuration: GroupConfiguration, ...operations: MemberOperation[]): GroupConfiguration {
  return operations.reduce((current, operation) => nextConfiguration(view(current), operation), configuration);
}

const down =
  (...ids: number[]) =>
  ({ replicaId, nodeId }: GroupMember): boolean =>
    nodeId !== undefined && !ids.includes(replicaId);

const learner = { kind: 'add', address: 'n4:2380', learner: true } as const;
const voter = { ...learner, learner: false };
const taken = { kind: 'take', address: 'n4:2380', nodeId: 'n4', incarnation: 'd4' } as const;

describe('the configuration', () => {
  it('after a learner was added, took its place and was promoted has the addresses of all members', () => {
    const { version, members, highestId } = after(initial, learner, taken, { kind: 'promote', replicaId: 4 });
    expect({ version, highestId }).toEqual({ version: 3, highestId: 4 });
    expect(members.at(-1)).toEqual({
      replicaId: 4,
      learner: false,
      address: 'n4:2380',
      nodeId: 'n4',
      incarnation: 'd4',
    });
    expect(members.map(({ address }) => address)).toEqual(['n1:2380', 'n2:2380', 'n3:2380', 'n4:2380']);
  });

  it('after a member was removed and added again has it under another id', () => {
    const gone = after(initial, { kind: 'remove', replicaId: 3 });
    const back = after(gone, { kind: 'add', address: 'n3:2380', learner: false });
    expect(back.members.map(({ replicaId }) => replicaId)).toEqual([1, 2, 4]);
  });

  // etcd#21667: while one of three members was down, no member could be added. So a lost member could not be replaced.
  it('a learner can be added while a voter is down', () => {
    const { members } = nextConfiguration(view(initial, { isConnected: down(2) }), learner);
    expect(members.at(-1)).toMatchObject({ replicaId: 4, learner: true });
  });

  // etcd#21736: a learner became a voter when its address changed.
  it('a learner whose address changes stays a learner', () => {
    const { members } = after(initial, learner, taken, { kind: 'update', replicaId: 4, address: 'elsewhere:1' });
    expect(members.at(-1)).toMatchObject({ address: 'elsewhere:1', learner: true, nodeId: 'n4' });
  });

  it('a second member can join a cluster of one', () => {
    const alone = initialConfiguration([initial.members[0]!]);
    expect(after(alone, voter).members).toHaveLength(2);
  });

  it('the address of a member can change', () => {
    const { members } = after(initial, { kind: 'update', replicaId: 2, address: 'elsewhere:1' });
    expect(members[1]).toMatchObject({ nodeId: 'n2', address: 'elsewhere:1', learner: false });
  });

  it('a member that lost its disk becomes a learner under another id, marked to vote again', () => {
    const lost = { kind: 'take', address: 'n3:2380', nodeId: 'n3', incarnation: 'new' } as const;
    const back = nextConfiguration(view(initial, { isConnected: down(3) }), lost);
    const place = { replicaId: 4, nodeId: 'n3', incarnation: 'new', address: 'n3:2380' };
    expect(back.members.at(-1)).toEqual({ ...place, learner: true, returns: true });
    expect(back.members.map(({ replicaId }) => replicaId)).toEqual([1, 2, 4]);
    expect(after(back, { kind: 'promote', replicaId: 4 }).members.at(-1)).toEqual({ ...place, learner: false });
    expect(after(back, lost)).toBe(back);

    // A former voter can lose its disk again before it has caught up. It still becomes a voter later. A learner that loses its disk stays a
    // learner.
    const again = nextConfiguration(view(back, { isConnected: down(4) }), { ...lost, incarnation: 'newer' });
    expect(again.members.at(-1)).toMatchObject({ replicaId: 5, learner: true, returns: true });
    const learns = after(initial, learner, taken);
    const anew = nextConfiguration(view(learns, { isConnected: down(4) }), { ...taken, incarnation: 'new' });
    expect(anew.members.at(-1)).not.toHaveProperty('returns');
  });

  it('a node that lost the answer can ask for its place again', () => {
    const once = after(initial, learner, taken);
    expect(after(once, taken)).toBe(once);
  });
});

describe('rejected changes', () => {
  const cases: [string, string, MemberOperation, MemberView][] = [
    ['an address in use', 'Peer URLs already exists', { ...learner, address: 'n2:2380' }, view(initial)],
    ['a second learner', 'too many learner', { ...learner, address: 'n5:1' }, view(after(initial, learner))],
    ['one who is not there', 'member not found', { kind: 'remove', replicaId: 9 }, view(initial)],
    ['promoting a voter', 'can only promote a learner member', { kind: 'promote', replicaId: 1 }, view(initial)],
    ['promoting nobody', 'in sync with leader', { kind: 'promote', replicaId: 4 }, view(after(initial, learner))],
    [
      'promoting a learner that is behind',
      'in sync with leader',
      { kind: 'promote', replicaId: 4 },
      view(after(initial, learner, taken), { progressOf: () => 700 }),
    ],
    [
      'promoting a learner that told nothing yet, in a short log',
      'in sync with leader',
      { kind: 'promote', replicaId: 4 },
      view(after(initial, learner, taken), { chosenThrough: 75, progressOf: () => 0 }),
    ],
    [
      'moving onto another',
      'Peer URLs already exists',
      { kind: 'update', replicaId: 1, address: 'n2:2380' },
      view(initial),
    ],
    ['adding a voter while one is down', 'unhealthy cluster', voter, view(initial, { isConnected: down(2) })],
    [
      'adding a voter beside two that never started',
      'not enough started',
      voter,
      view({ ...initial, members: [...initial.members.slice(0, 2), { replicaId: 4, learner: false, address: 'a' }] }),
    ],
    [
      'removing one of two that are left',
      'unhealthy cluster',
      { kind: 'remove', replicaId: 1 },
      view(initial, { isConnected: down(2) }),
    ],
    [
      'removing the last',
      'not enough started',
      { kind: 'remove', replicaId: 1 },
      view(initialConfiguration([initial.members[0]!])),
    ],
    [
      'removing one beside those that never started',
      'not enough started',
      { kind: 'remove', replicaId: 1 },
      view({ ...initial, members: [...initial.members.slice(0, 1), { replicaId: 4, learner: false, address: 'a' }] }),
    ],
    [
      'the place of a member that runs',
      'already exist',
      { ...taken, incarnation: 'other' },
      view(after(initial, learner, taken)),
    ],
    ['a name of another member', 'already exist', { ...taken, nodeId: 'n1' }, view(after(initial, learner))],
    ['a place that is not there', 'member not found', taken, view(initial)],
  ];

  it.each(cases)('%s', (_, text, operation, seen) => {
    expect(() => nextConfiguration(seen, operation)).toThrow(text);
  });

  it('without the strict check, only a change that leaves no voter', () => {
    const lax = { strict: false, isConnected: down(2) };
    expect(nextConfiguration(view(initial, lax), voter).members).toHaveLength(4);
    expect(nextConfiguration(view(initial, lax), { kind: 'remove', replicaId: 1 }).members).toHaveLength(2);
    const last = view(initialConfiguration([initial.members[0]!]), lax);
    expect(() => nextConfiguration(last, { kind: 'remove', replicaId: 1 })).toThrow('not enough started');
  });

  it('but not the removal of a member that is down anyway', () => {
    const seen = view(initial, { isConnected: down(3) });
    expect(nextConfiguration(seen, { kind: 'remove', replicaId: 3 }).members).toHaveLength(2);
  });
});
