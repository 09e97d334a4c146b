import type { Log, Probes } from '@synod/runtime';
import type { Alarms } from '../alarms/alarms';
import type { MemberCommands } from '../commands/member-commands';
import type { LeaseId, LeaseRemaining } from '../state/requests';
import type { LeaseLog } from './lessor';

/** Writes lease revocations and checkpoints to the replicated log, on behalf of the lessor. */
export class LeaseCommands implements LeaseLog {
  constructor(
    private readonly ports: { readonly log: Log; readonly probes: Probes },
    private readonly commands: MemberCommands,
    private readonly alarms: Alarms,
  ) {}

  async revoke(id: LeaseId): Promise<void> {
    // While the CORRUPT alarm is raised, every revocation is rejected. The lease is revoked after the alarm has been cleared.
    if (this.alarms.isRaised('corrupt')) return;
    if (!(await this.commands.propose({ kind: 'lease-revoke', id }))) return;
    this.ports.probes.sometimes('lease-expired');
    this.ports.log.debug('a lease expired', { lease: id });
  }

  async checkpoint(leases: readonly LeaseRemaining[]): Promise<boolean> {
    const applied = await this.commands.propose({ kind: 'lease-checkpoint', leases });
    if (applied) this.ports.probes.sometimes('lease-checkpointed');
    return applied;
  }
}
