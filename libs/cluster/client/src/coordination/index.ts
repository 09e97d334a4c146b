import { hostname } from 'node:os';
import type { EtcdCoordination } from '@synod/metadata';
import type { Coordination } from '../api/coordination';
import type { Locks } from '../api/locks';
import type { Calls } from '../calls';
import { Bidder, type LockPorts } from './bidder';
import { CoordinationKeys } from './coordination';
import { Leases } from './leases';
import { QueuedLocks } from './locks';
import { Turnstile } from './turnstile';

type Ports = Pick<LockPorts, 'clock' | 'timers'> & Partial<Pick<LockPorts, 'process'>>;

/** Assembles the coordination side of a client. */
export function openCoordination(
  { clock, timers, process: holder = { host: hostname(), pid: process.pid } }: Ports,
  etcd: EtcdCoordination,
  calls: Calls,
): { readonly coordination: Coordination; readonly locks: Locks; close(): Promise<void> } {
  const time = { clock, timers };
  const leasePorts = {
    ...time,
    etcd,
    closed: calls.closed,
    turns: new Turnstile(time),
    revocations: new Turnstile(time),
  };
  const leases = new Leases(leasePorts);
  const ports = { ...leasePorts, leases, calls, process: holder };
  const bidder = new Bidder(ports);
  return {
    coordination: new CoordinationKeys(ports, bidder),
    locks: new QueuedLocks(bidder),
    close: () => leases.close(),
  };
}
