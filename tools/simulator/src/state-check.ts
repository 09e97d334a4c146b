import type { World } from '@synod/simulation';
import { isSuspended } from '../../../apps/consensus/src/alarms/alarms';
import type { CoordinationHost } from '../../../apps/consensus/src/coordination-host';
import { Broken } from './broken';

/** Checks the invariant `replicas-are-equal`: no member has raised a corruption alarm. Members raise this alarm when their state digests differ. */
export function checkStates(hosts: readonly Pick<CoordinationHost, 'alarms'>[]): void {
  const corrupt = hosts
    .flatMap(({ alarms }) => alarms.stored)
    .find((alarm) => alarm.type === 'corrupt' || isSuspended(alarm));
  if (corrupt === undefined) return;
  throw new Broken('invariant', 'replicas-are-equal', `the state of member ${corrupt.member} differs from the others'`);
}

/**
 * Checks that no shard leader saw a digest mismatch during the run (invariant `replicas-are-equal`). Comparing only the final states is not
 * enough, because the store repairs diverged replicas.
 */
export function checkShardDigests({ probes }: World): void {
  const counts = probes.counts();
  if (counts.has('digests-outvoted') || counts.has('digests-no-majority'))
    throw new Broken('invariant', 'replicas-are-equal', 'the leader of a shard has found different digests');
}
