import type { Mutant } from './mutant';

export const BACKUP_MUTANTS: readonly Mutant[] = [
  {
    name: 'ttl-deletes-a-renewed-key',
    area: 'backup',
    breaks: 'An expiry checks the deadline again when it is applied.',
    file: 'apps/storage-shard/src/expiry/expire.ts',
    find: 'deadline > ts',
    replace: 'false',
    killedBy: ['keys-live-until-their-deadline'],
    seed: 6,
  },
  {
    name: 'backup-reads-each-shard-anew',
    area: 'backup',
    breaks: 'A backup reads all shards at one timestamp.',
    file: 'libs/cluster/backup/src/save.ts',
    find: 'shard.id, readTs)',
    replace: 'shard.id, await client.timestamps.next())',
    killedBy: ['backup-shows-one-moment', 'bank-total-constant'],
    seed: 1,
  },
  {
    name: 'restore-skips-an-unfinished-part',
    area: 'backup',
    breaks: 'A restore records a part only after all its keys are written.',
    file: 'libs/cluster/backup/src/restore.ts',
    find: 'await inWorkers(',
    replace: 'await marker.advance(index + 1); await inWorkers(',
    killedBy: ['backup-shows-one-moment', 'bank-total-constant'],
    seed: 13,
  },
  {
    name: 'restore-keeps-old-sessions',
    area: 'backup',
    breaks: 'A restored cluster refuses the clients of the old cluster.',
    file: 'libs/runtime/src/request-stream.ts',
    find: 'wanted === own',
    replace: 'own !== undefined',
    killedBy: ['requests-stay-in-their-cluster'],
    seed: 1,
  },
];
