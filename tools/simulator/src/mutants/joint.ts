import type { Mutant } from './mutant';

/** Bugs in the replacement of a voter. */
export const JOINT_MUTANTS: readonly Mutant[] = [
  {
    name: 'joint-counts-new-voters',
    area: 'elastic',
    breaks: 'A value in a joint configuration needs the votes of a majority of the old voters.',
    file: 'libs/algorithms/paxos/src/leadership.ts',
    find: 'proposal?.members.isQuorum(proposal.votes)',
    replace: 'proposal?.members.after.hasMajority(proposal.votes)',
  },
  {
    name: 'joint-counts-old-voters',
    area: 'elastic',
    breaks: 'A value in a joint configuration needs the votes of a majority of the new voters.',
    file: 'libs/algorithms/paxos/src/leadership.ts',
    find: 'proposal?.members.isQuorum(proposal.votes)',
    replace: 'proposal?.members.before.hasMajority(proposal.votes)',
  },
  {
    name: 'joint-left-too-early',
    area: 'elastic',
    breaks: 'A joint configuration ends only after a majority of the new voters has caught up.',
    file: 'libs/algorithms/paxos/src/leadership.ts',
    find: 'this.changeMustWait(value) || this.removalMustWait(value)',
    replace: 'this.changeMustWait(value)',
  },
  {
    name: 'joint-elects-with-one-majority',
    area: 'elastic',
    breaks: 'Phase 1 in a joint configuration needs both majorities.',
    file: 'libs/algorithms/paxos/src/phase-one.ts',
    find: 'this.members.isQuorum(this.promises)',
    replace: 'this.members.after.hasMajority(this.promises)',
    test: {
      file: 'libs/algorithms/paxos/src/joint-configuration.spec.ts',
      title: 'a candidate with a majority of the new voters waits for a majority of the old voters',
    },
  },
  {
    name: 'joint-reads-with-one-majority',
    area: 'elastic',
    breaks: 'A read in a joint configuration needs confirmations from both majorities.',
    file: 'libs/algorithms/paxos/src/read-index.ts',
    find: 'round.members.isQuorum(round.confirmations)',
    replace: 'round.members.before.hasMajority(round.confirmations)',
  },
  {
    name: 'lost-voter-removed-first',
    area: 'elastic',
    breaks: 'A lost voter of a shard keeps its vote until its replacement takes it.',
    file: 'apps/storage-shard/src/maintenance/moves/next-action.ts',
    find: 'if (leaving === undefined) return',
    replace:
      'if (lost[0]) return changeTo(view, withoutMember(configuration, lost[0].replicaId));\n  if (leaving === undefined) return',
  },
  {
    name: 'outvoted-voter-removed',
    area: 'healing',
    breaks: 'An outvoted voter keeps its vote while it is rebuilt.',
    file: 'apps/storage-shard/src/maintenance/moves/withdrawal.ts',
    find: 'if (voter === undefined)',
    replace: 'if (true)',
  },
  {
    name: 'lost-member-removed-first',
    area: 'consensus',
    breaks: 'A consensus member that lost its disk keeps its vote until its replacement takes it.',
    file: 'apps/consensus/src/membership/replacements.ts',
    find: 'listed.members.filter(hasLeft)',
    replace: '[]',
  },
];
