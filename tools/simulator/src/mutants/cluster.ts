import type { Mutant } from './mutant';

export const CLUSTER_MUTANTS: readonly Mutant[] = [
  {
    name: 'read-without-confirmed-leadership',
    area: 'cluster',
    breaks:
      'A read is served only after a majority has confirmed the leader, in a round that began after the read arrived.',
    file: 'apps/storage-shard/src/leader/gate/gate.ts',
    find: "? this.leadership.barrier('local') :",
    replace: '? Promise.resolve(undefined) :',
  },
  {
    name: 'skip-read-validation',
    area: 'cluster',
    breaks: 'A transaction commits only if the versions that it read are still the newest.',
    file: 'libs/algorithms/two-phase-commit/src/participant.ts',
    find: 'if (newest > version)',
    replace: 'if (false)',
  },
  {
    name: 'ignore-an-intent',
    area: 'cluster',
    breaks: 'A read waits for a prepared transaction that may commit at or below the read timestamp.',
    file: 'apps/storage-shard/src/leader/gate/gate.ts',
    find: 'lock !== undefined && lock.prepTs <= readTs',
    replace: 'lock !== undefined && lock.prepTs < 0n',
  },
  {
    name: 'commit-without-all-votes',
    area: 'cluster',
    breaks: 'Two-phase commit commits only if every participant voted yes.',
    file: 'libs/algorithms/two-phase-commit/src/coordinator.ts',
    find: 'if (this.others.length === 0) return this.count(this.state.votes);',
    replace:
      "return [...this.others.map((shard) => ({ kind: 'prepare', shard })), ...this.count(new Map(this.others.map((shard) => [shard, 0n])))];",
  },
  {
    name: 'ignore-a-latch',
    area: 'cluster',
    breaks: 'A read waits for a writer that holds its keys but has no timestamp yet.',
    file: 'apps/storage-shard/src/leader/reads/reads.ts',
    find: 'names.some((key) => latched.has(key))',
    replace: 'false',
  },
  {
    name: 'unknown-reported-as-aborted',
    area: 'cluster',
    breaks: 'A failed call reports an unknown outcome if the operation may have taken effect.',
    file: 'libs/store-client/src/transactions/commit-attempt.ts',
    find: "if (!(error instanceof SynodError) || error.kind !== 'outcome-unknown') throw error;",
    replace:
      "if (!(error instanceof SynodError)) throw error;\n      if (error.kind === 'outcome-unknown') throw new SynodError('unavailable', error.message);",
  },
  {
    name: 'lost-write-sent-again',
    area: 'cluster',
    breaks: 'A request is retried only if it had no effect or is idempotent.',
    file: 'libs/runtime/src/requests/retry.ts',
    find: 'return request.idempotent;',
    replace: 'return request.idempotent || true;',
    test: {
      file: 'libs/runtime/src/requests/retry.spec.ts',
      title: 'a request whose answer was lost is resent only if it is idempotent',
    },
  },
];
