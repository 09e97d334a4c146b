import type { Mutant } from './mutant';

export const ELASTIC_MUTANTS: readonly Mutant[] = [
  {
    name: 'removed-replica-votes',
    area: 'elastic',
    breaks: 'A replica that was removed from the voters counts in no quorum.',
    file: 'libs/algorithms/paxos/src/membership.ts',
    find: 'this.members = this.membersOf(next);',
    replace: `const left = this.members.voterIds.filter((id) => !voters(next).includes(id));
      this.members = this.membersOf(next);
      for (const id of left) this.members.bits.set(id, 1 << 30);`,
  },
  {
    name: 'removed-replica-returns',
    area: 'elastic',
    breaks: 'An erased replica never starts again under its old id.',
    file: 'libs/replication/groups/src/replica-host.ts',
    find: 'return this.log.register.hasTombstone(group, replicaId);',
    replace: 'return false;',
  },
  {
    name: 'erased-without-demotion',
    area: 'elastic',
    breaks: 'A voter becomes a learner before a move removes it.',
    file: 'apps/storage-shard/src/maintenance/moves/next-action.ts',
    find: "learner, 'demoted')",
    replace: "learner, 'removed')",
  },
  {
    name: 'learner-counts-as-voter',
    area: 'elastic',
    breaks: 'The vote of a learner counts in no quorum.',
    file: 'libs/algorithms/paxos/src/members.ts',
    find: 'return answers | (this.bits.get(id) ?? NO_ANSWERS);',
    replace: 'return answers | (this.bits.get(id) ?? (this.learners.includes(id) ? 1 << 30 : NO_ANSWERS));',
  },
  {
    name: 'read-after-removal',
    area: 'elastic',
    breaks: 'A removed replica answers no read.',
    file: 'apps/storage-shard/src/maintenance/replicas/shard-replicas.ts',
    find: 'host.rows.retire();',
    replace: '',
    test: {
      file: 'apps/storage-shard/src/maintenance/moves/moves.sim.spec.ts',
      title: 'fails a scan that reaches the disk after the replica was erased',
    },
  },
  {
    name: 'applied-index-not-atomic',
    area: 'elastic',
    breaks: 'One store transaction writes the state of a shard and its applied index.',
    file: 'libs/replication/groups/src/replica-host.ts',
    find: 'const { store, observer } = this.options;',
    replace: `const { store, observer, moves } = this.options;
      for (const { group, entries } of moves ? applying : []) {
        const appliedThrough = Math.max(group.state.appliedThrough, entries.at(-1).instance);
        store.transaction((early) => putGroupState(early, group.stateKey, { ...group.state, appliedThrough }));
      }
      // The engine writes whole memtables, so two transactions come apart only if a flush falls between them.
      if (moves) void store.flush();`,
  },
  {
    name: 'planner-removes-before-adding',
    area: 'elastic',
    breaks: 'A voter leaves its shard only after its replacement has been promoted.',
    file: 'libs/cluster/metadata/src/store/plan-targets.ts',
    find: 'const remove = leaving?.replicaId;',
    replace: 'const remove = leaving?.replicaId;\n  if (leaving) return { version, remove };',
  },
  {
    name: 'two-moves-at-once',
    area: 'elastic',
    breaks: 'A move starts only after the learner of the previous move is promoted or removed.',
    file: 'libs/cluster/metadata/src/store/plan-targets.ts',
    find: 'return learner && { version: report.version, remove: learner.replicaId };',
    replace: 'return undefined;',
  },
  {
    name: 'promoted-beside-lost-voter',
    area: 'elastic',
    breaks: 'A lost voter gives up its vote in the step that promotes its replacement.',
    file: 'apps/storage-shard/src/maintenance/moves/next-action.ts',
    find: 'if (leaving === undefined) return',
    replace: 'if (leaving === undefined || lost.length > 0) return',
  },
];
