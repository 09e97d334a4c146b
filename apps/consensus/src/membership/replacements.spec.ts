import type { GroupConfiguration, GroupMember } from '@synod/groups';
import { afterJoint, initialConfiguration, isJoint, mayFollow } from '@synod/paxos';
import type { MemberOperation } from './member-changes';
import { listedMembers, nextStep } from './replacements';

const initial = (count: number): GroupConfiguration =>
  initialConfiguration(
    Array.from({ length: count }, (_, at) => ({ replicaId: at + 1, nodeId: `n${at + 1}`, incarnation: `d${at + 1}` })),
  );

const take = (node: number, incarnation: string): MemberOperation => ({
  kind: 'take',
  address: `n${node}:2380`,
  nodeId: `n${node}`,
  incarnation,
});

/** Formats members as in `1 2 3:removed 4?`. A `?` marks a learner. */
const text = (members: readonly GroupMember[]): string =>
  members
    .map(({ replicaId, learner, joint }) => `${replicaId}${learner ? '?' : ''}${joint ? `:${joint}` : ''}`)
    .join(' ');

/** Log of a cluster whose leader carries out membership changes. */
class Log {
  readonly configurations: GroupConfiguration[];
  /** Incarnations of the folders that do not run. */
  down = ['d3'];

  constructor(count = 3) {
    this.configurations = [initial(count)];
  }

  get current(): GroupConfiguration {
    return this.configurations.at(-1)!;
  }

  /** Carries out a change, and returns the configurations that it has passed through. */
  change(operation: MemberOperation): string[] {
    const { length } = this.configurations;
    for (let isLast = false; !isLast;) {
      const view = {
        configuration: this.current,
        addressOf: ({ address, nodeId }: GroupMember) => address ?? `${nodeId}:2380`,
        isConnected: ({ incarnation = '' }: GroupMember) => !this.down.includes(incarnation),
        chosenThrough: 1_000,
        progressOf: () => 1_000,
        strict: true,
      };
      const step = nextStep(view, operation);
      ({ isLast } = step);
      if (step.next === this.current) break;
      expect(mayFollow(step.next, this.current)).toBe(true);
      this.configurations.push(step.next, ...(isJoint(step.next) ? [afterJoint(step.next)] : []));
    }
    return this.configurations.slice(length).map(({ members }) => text(members));
  }
}

/** Returns a cluster of three in which n3 has rejoined with a new folder, as replica 4. */
function rejoining(): Log {
  const log = new Log();
  log.change(take(3, 'new'));
  return log;
}

describe('a voter that lost its disk', () => {
  it('keeps its vote until one joint configuration gives it to the new replica', () => {
    const log = new Log();
    expect(log.change(take(3, 'new'))).toEqual(['1 2 3 4?']);
    expect(log.change(take(3, 'new'))).toEqual([]);
    expect(log.change({ kind: 'promote', replicaId: 4 })).toEqual(['1 2 3:removed 4:promoted', '1 2 4']);
    expect(log.configurations.map((each) => text(listedMembers(each)))).toEqual(['1 2 3', '1 2 4?', '1 2 4?', '1 2 4']);
    expect(log.current.members.at(-1)).not.toHaveProperty('returns');
  });

  it('can lose its new disk too', () => {
    const log = rejoining();
    log.down.push('new');
    expect(log.change(take(3, 'newer'))).toEqual(['1 2 3 5?']);
    expect(log.current.members.at(-1)).toMatchObject({ returns: true });
  });

  it('votes as before if its old folder comes back', () => {
    const log = rejoining();
    expect(() => log.change(take(3, 'd3'))).toThrow('already exist');
    log.down = ['new'];
    expect(log.change(take(3, 'd3'))).toEqual(['1 2 3']);
  });

  it('is replaced while another lost voter waits for its replacement', () => {
    const log = new Log(5);
    log.down = ['d3', 'd4'];
    for (const node of [3, 4]) log.change(take(node, `new${node}`));
    expect(log.change({ kind: 'promote', replicaId: 7 }).at(-1)).toBe('1 2 3 5 6? 7');
  });

  it('is removed if a leader of an earlier release has promoted the new replica beside it', () => {
    const log = rejoining();
    const members = log.current.members.map((member) => ({ ...member, learner: false }));
    log.configurations.push({ ...log.current, version: 2, members });
    expect(log.change(take(3, 'new'))).toEqual(['1 2 4']);
  });
});

describe('while a lost voter is being replaced, an operator', () => {
  it.each<[string, MemberOperation, string[]]>([
    ['removes the node with both its members', { kind: 'remove', replicaId: 4 }, ['1 2']],
    [
      'removes another voter without leaving the lost one in the quorum',
      { kind: 'remove', replicaId: 2 },
      ['1 2 4?', '1 4?'],
    ],
    [
      'adds a voter without leaving the lost one in the quorum',
      { kind: 'add', address: 'n9:1', learner: false },
      ['1 2 4?', '1 2 4? 5'],
    ],
    ['changes an address', { kind: 'update', replicaId: 4, address: 'elsewhere:1' }, ['1 2 3 4?']],
  ])('%s', (_, operation, configurations) => {
    expect(rejoining().change(operation)).toEqual(configurations);
  });

  it('cannot name the lost voter', () => {
    expect(() => rejoining().change({ kind: 'remove', replicaId: 3 })).toThrow('member not found');
  });
});
