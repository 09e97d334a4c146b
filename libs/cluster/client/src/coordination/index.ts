import type { EtcdCoordination } from '@synod/metadata';
import type { Coordination } from '../api/coordination';
import type { Locks } from '../api/locks';
import type { Calls } from '../calls';
import type { Ports } from '../client';
import { CoordinationKeys } from './coordination';
import { QueuedLocks } from './locks';

/** Assembles the coordination side of a client. */
export function openCoordination(
  _ports: Ports,
  etcd: EtcdCoordination,
  _calls: Calls,
): { readonly coordination: Coordination; readonly locks: Locks; close(): Promise<void> } {
  return { coordination: new CoordinationKeys(etcd), locks: new QueuedLocks(etcd), close: () => Promise.resolve() };
}
