import type { Mutant } from './mutant';

export const IDLE_MUTANTS: readonly Mutant[] = [
  {
    name: 'pulse-excuses-silence',
    area: 'idle',
    breaks: 'A pulse postpones the health check only until the next pulse is overdue.',
    file: 'libs/cluster/metadata/src/silence-detector.ts',
    find: 'if (leftUs <= 0) this.check(address, member, LOOKS_MAX - 1);',
    replace: 'if (leftUs <= 0) this.checkLater(address, member);',
    livenessChecks: ['idle-watch-fails-over'],
  },
  {
    name: 'waiting-replica-sleeps',
    area: 'idle',
    breaks: 'A replica that begins to wait for a message wakes the ticks of its node, which repeat lost messages.',
    file: 'libs/replication/groups/src/replica-host.ts',
    find: 'if (group.replica.needsTicks) this.tickers?.replicas.wake();',
    replace: '',
    livenessChecks: ['idle-replicas-agree', 'cluster-bootstrapped'],
  },
  {
    name: 'idle-shard-misses-deadline',
    area: 'idle',
    breaks: 'A storage node returns to short ticks before a key is due to expire.',
    file: 'apps/storage-shard/src/leader/shard-host.ts',
    find: 'this.expiry.due.mayExist(us)',
    replace: 'us < 0',
    livenessChecks: ['idle-key-expires'],
  },
  {
    name: 'doubt-never-ends',
    area: 'idle',
    breaks: 'Heartbeats slow down again once every leader is known.',
    file: 'libs/replication/groups/src/peers/peers.ts',
    find: 'return hasDoubt;',
    replace: 'return hasDoubt || this.ledVersion > 3;',
    livenessChecks: ['idle-node-rests'],
  },
  {
    name: 'attester-not-heard',
    area: 'idle',
    breaks: 'The answer of a leader that has not asked its followers counts only if an attester confirms that leader.',
    file: 'libs/cluster/routing/src/pipeline/send/attested-reads.ts',
    find: 'attestation !== undefined && confirms(attestation, lead)',
    replace: 'true',
  },
];
