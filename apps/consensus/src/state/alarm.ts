import type { StoreTransaction } from '@synod/runtime';
import type { Command } from './command';
import type { EtcdErrorName } from './errors';
import type { KeySpace } from './key-space';
import type { Alarm, AlarmChange, OperationRequest } from './requests';
import { RESERVED } from './reserved';
import type { ApplyResult } from './results';
import { spanIncludes } from './span';

/**
 * Raises or clears an alarm. Alarms are part of the replicated state, so all members reject the same commands. Source: etcd,
 * server/etcdserver/api/v3alarm and apply.go (`applierV3Capped`, `applierV3Corrupt`).
 */
export function changeAlarm(keySpace: KeySpace, transaction: StoreTransaction, change: AlarmChange): ApplyResult {
  const meta = keySpace.meta(transaction);
  const present = meta.alarms.find((alarm) => isSame(alarm, change));
  const { member, type, automatic } = change;
  const alarm: Alarm = present ?? { member, type, automatic };
  if (change.action === 'raise') {
    if (present === undefined) keySpace.setMeta(transaction, { ...meta, alarms: [...meta.alarms, alarm] });
    return { kind: 'alarms', revision: meta.revision, alarms: [alarm] };
  }
  // A member may clear only alarms that a member raised. An alarm that an operator raised stays until an operator clears it.
  if (present === undefined || (automatic && !present.automatic)) {
    return { kind: 'alarms', revision: meta.revision, alarms: [] };
  }
  keySpace.setMeta(transaction, { ...meta, alarms: meta.alarms.filter((each) => each !== present) });
  return { kind: 'alarms', revision: meta.revision, alarms: [present] };
}

/**
 * Returns an error if an active alarm forbids the command.
 * - `no-space` forbids puts, except to Synod's internal keys.
 * - `corrupt` forbids all changes to keys and leases.
 *
 * Invariant `alarms-refuse-by-the-log`: alarms are raised and cleared only by log entries, so all members reject the same commands.
 */
export function refuseAlarmed(alarms: readonly Alarm[], command: Command): EtcdErrorName | undefined {
  if (alarms.length === 0) return undefined;
  switch (command.kind) {
    case 'put':
    case 'txn':
      if (isRaised(alarms, 'corrupt')) return 'corrupt';
      return isRaised(alarms, 'no-space') && addsData(command) ? 'no-space' : undefined;
    case 'delete-range':
    case 'compact':
    case 'lease-grant':
    case 'lease-revoke':
      return isRaised(alarms, 'corrupt') ? 'corrupt' : undefined;
    default:
      return undefined;
  }
}

export function isRaised(alarms: readonly Alarm[], type: Alarm['type']): boolean {
  return alarms.some((alarm) => alarm.type === type);
}

/** Reports whether an operation contains a put. Puts to Synod's internal keys do not count. */
export function addsData(operation: OperationRequest): boolean {
  switch (operation.kind) {
    case 'put':
      return !spanIncludes(RESERVED, operation.key);
    case 'txn':
      return [...operation.success, ...operation.failure].some(addsData);
    case 'range':
    case 'delete-range':
      return false;
  }
}

function isSame(a: Pick<Alarm, 'member' | 'type'>, b: Pick<Alarm, 'member' | 'type'>): boolean {
  return a.member === b.member && a.type === b.type;
}
