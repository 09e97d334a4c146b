import { hostname } from 'node:os';
import type { KeyPrefix } from '@synod/messages';
import type { EtcdCoordination } from '@synod/metadata';
import { Turnstile } from '@synod/runtime';
import type { Coordination } from '../api/coordination';
import type { Locks } from '../api/locks';
import type { Calls } from '../calls';
import { Bidder, type LockPorts } from './bidder';
import { CoordinationKeys } from './coordination';
import { Leases } from './leases';
import { QueuedLocks } from './locks';

type Ports = Pick<LockPorts, 'clock' | 'timers'> & Partial<Pick<LockPorts, 'process'>>;

/** Number of gRPC calls at a time. Thousands would delay the health checks on the same connection, and a busy member would seem dead. */
const CALLS_MAX = 64;

/** Assembles the coordination side of a client. */
export function openCoordination(
  { clock, timers, process: holder = { host: hostname(), pid: process.pid } }: Ports,
  etcd: EtcdCoordination,
  calls: Calls,
  prefix: KeyPrefix,
): { readonly coordination: Coordination; readonly locks: Locks; close(): Promise<void> } {
  const time = { clock, timers };
  const leasePorts = {
    ...time,
    etcd,
    closed: calls.closed,
    turns: new Turnstile(time, CALLS_MAX),
    revocations: new Turnstile(time, CALLS_MAX),
  };
  const leases = new Leases(leasePorts);
  const ports = { ...leasePorts, leases, calls, prefix, process: holder };
  const bidder = new Bidder(ports);
  return {
    coordination: new CoordinationKeys(ports, bidder),
    locks: new QueuedLocks(bidder),
    close: () => leases.close(),
  };
}
