import { serviceDefinition } from '@synod/messages';
import type { EtcdCoordination } from '@synod/metadata';
import { escapeBytes } from '../format';

const CLUSTER = serviceDefinition('etcdserverpb.Cluster');
const MAINTENANCE = serviceDefinition('etcdserverpb.Maintenance');

/** Alarm of the coordination service. */
export interface RaisedAlarm {
  /** Type as etcd names it, such as `NOSPACE` or `CORRUPT`. */
  readonly type: string;
  /** Name of the member; its id in hexadecimal if it has no name or has left; null if the alarm names no member. */
  readonly member: string | null;
}

/** Returns the alarms that are raised in the cluster. The read is linearizable, and every user may make it. */
export async function readAlarms(coordination: Pick<EtcdCoordination, 'read'>): Promise<RaisedAlarm[]> {
  const { alarms } = await coordination.read(MAINTENANCE.Alarm, { action: 'GET' });
  if (alarms.length === 0) return [];
  const { members } = await coordination.read(CLUSTER.MemberList, {});
  const names = new Map(members.map(({ ID, name }) => [ID, name]));
  return alarms.map(({ memberID, alarm }) => ({
    type: alarm,
    member: memberID === '0' ? null : names.get(memberID) || BigInt(memberID).toString(16),
  }));
}

/** Describes an alarm for a terminal, as in `alarm NOSPACE is raised for consensus-3`. */
export function alarmText({ type, member }: RaisedAlarm): string {
  return `alarm ${type} is raised for ${member === null ? 'the cluster' : escapeBytes(Buffer.from(member))}`;
}
