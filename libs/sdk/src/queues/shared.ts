import type { DispatchClient } from '@synod/dispatch';
import type { Calls } from '../calls';
import type { ClusterClock } from './cluster-clock';
import type { QueuePorts, Store } from './ports';
import type { Producer } from './producer';

/** Parts that the workers and schedulers of one client share. */
export interface Shared {
  readonly calls: Calls;
  readonly store: Store;
  readonly dispatch: DispatchClient;
  readonly ports: QueuePorts;
  readonly clock: ClusterClock;
  readonly producer: Producer;
}
