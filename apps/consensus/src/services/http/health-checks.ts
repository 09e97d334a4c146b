import { rangeRequest } from '../../state/requests';
import type { ServedMember } from '../member';
import { ALARM_NAMES } from '../wire/encode';

/** Parts of a running member that health checks look at. */
export interface CheckedMember {
  readonly hasLeader: boolean;
  readonly isLearner: boolean;
  /** Types of the active alarms, such as `NOSPACE`. */
  readonly alarms: readonly string[];
  /** Reads a key from this member's own state. */
  readLocally(): Promise<unknown>;
  /** Waits until this member has applied all changes that the cluster acknowledged before the call. */
  readBarrier(): Promise<void>;
}

export interface Checked {
  /** Returns the member; undefined while it starts. */
  member(): CheckedMember | undefined;
  /** Returns the reason why the member is not ready; undefined if it is ready. */
  obstacle(): string | undefined;
}

/** Health check. Returns the reason for a failure, or undefined if the check passes. */
export type Check = () => string | undefined | Promise<string | undefined>;

/** Time limit for the read of `/health`. */
const HEALTH_READ_MS = 1_000;
/** Time limit for the read of `/readyz`. An election fits into it. */
const READY_READ_MS = 4_000;

export function checkedMember({ host, isLearner }: ServedMember): CheckedMember {
  return {
    hasLeader: host.hasLeader,
    isLearner,
    alarms: host.alarms.raised.map(({ type }) => ALARM_NAMES[type]),
    readLocally: () =>
      host.range(rangeRequest(Buffer.from('health'), Buffer.alloc(0), { keysOnly: true }), true, 'service'),
    readBarrier: () => host.readBarrier(),
  };
}

/** Returns the checks of `/livez`. A member that waits for others to start is alive, because a restart would not help it. */
export function livenessChecks(checked: Checked): Readonly<Record<string, Check>> {
  return { serializable_read: () => failureOf(checked.member()?.readLocally(), READY_READ_MS) };
}

/**
 * Returns the checks of `/readyz`.
 * Source: etcd, `installReadyzEndpoints`.
 */
export function readinessChecks(checked: Checked): Readonly<Record<string, Check>> {
  const read = (start: (member: CheckedMember) => Promise<unknown>): ReturnType<Check> => {
    const member = checked.member();
    return member === undefined ? whyStarting(checked) : failureOf(start(member), READY_READ_MS);
  };
  return {
    data_corruption: () => (checked.member()?.alarms.includes('CORRUPT') ? 'alarm activated: CORRUPT' : undefined),
    serializable_read: () => read((member) => member.readLocally()),
    linearizable_read: () => checked.obstacle() ?? read((member) => member.readBarrier()),
    non_learner: () => (checked.member()?.isLearner ? 'not supported for learner' : undefined),
  };
}

/**
 * Runs the check of `/health`, and returns the reason for a failure in etcd's words.
 * @param excluded types of alarms to ignore
 * @param read kind of read that must succeed; a serializable read needs no quorum
 */
export async function healthFailure(
  checked: Checked,
  excluded: readonly string[],
  read: 'linearizable' | 'serializable',
): Promise<string | undefined> {
  const member = checked.member();
  const alarm = member?.alarms.find((type) => !excluded.includes(type));
  if (alarm !== undefined) return `ALARM ${alarm === 'NONE' ? 'UNKNOWN' : alarm}`;
  if (read === 'linearizable' && member?.hasLeader !== true) return 'RAFT NO LEADER';
  const failure = await failureOf(
    read === 'linearizable' ? member?.readBarrier() : member?.readLocally(),
    HEALTH_READ_MS,
  );
  return failure === undefined ? undefined : `RANGE ERROR:${failure}`;
}

function whyStarting(checked: Checked): string {
  return checked.obstacle() ?? 'the member is starting';
}

/** Waits for a read, and returns the reason if it fails or takes too long. */
async function failureOf(read: Promise<unknown> | undefined, limitMs: number): Promise<string | undefined> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<string>((resolve) => {
    timer = setTimeout(() => resolve(`no answer within ${limitMs / 1_000} s`), limitMs);
  });
  const ended = read?.then(
    () => undefined,
    (error: Error) => error.message,
  );
  const failure = await Promise.race([ended, late]);
  clearTimeout(timer);
  return failure;
}
