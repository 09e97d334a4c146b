import type { Scheduler, StoreReader } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';
import type { KeySpaces } from '../state/key-spaces';
import type { Revision } from '../state/requests';
import { isReserved } from '../state/reserved';
import type { Applied } from '../state/state-machine';
import { WatchHub, type Watch, type WatchRequest, type WatchSink } from './watch-hub';

/**
 * Manages this member's watches. Routes each watch to the client key space or the internal key space, depending on the watched keys; see
 * `KeySpaces`.
 */
export class Watches implements BackgroundTask {
  private readonly clients: WatchHub;
  private readonly cluster: WatchHub;

  constructor(
    private readonly keySpaces: KeySpaces,
    private readonly store: StoreReader,
    scheduler: Pick<Scheduler, 'pause'>,
    failed: ((error: unknown) => void) | undefined,
  ) {
    this.clients = new WatchHub(keySpaces.clients, store, scheduler, failed);
    this.cluster = new WatchHub(keySpaces.cluster, store, scheduler, failed);
  }

  /** Latest revision of the clients' keys that this member has applied. */
  get revision(): Revision {
    return this.clients.revision;
  }

  get size(): number {
    return this.clients.size + this.cluster.size;
  }

  /** Number of watches that are still catching up. */
  get behindCount(): number {
    return this.clients.behindCount + this.cluster.behindCount;
  }

  /** Returns the range of each watch on the clients' keys, and whether the watch has caught up. */
  ofClients(): ReturnType<WatchHub['list']> {
    return this.clients.list();
  }

  watch(request: WatchRequest, sink: WatchSink): Watch {
    const isCluster = this.keySpaces.covering(this.store, request.span) === this.keySpaces.cluster;
    return (isCluster ? this.cluster : this.clients).watch(request, sink);
  }

  applied({ changes, clusterChanges, separated }: Pick<Applied, 'changes' | 'clusterChanges' | 'separated'>): void {
    // Do this first. Otherwise the watches of the cluster's keys would see that these keys leave the key space of the clients.
    if (separated) this.moveWatches();
    this.clients.applied({ changes });
    // Nobody has watched the new key space yet, so its first changes need no delivery.
    if (separated) this.cluster.reloaded();
    else this.cluster.applied({ changes: clusterChanges });
  }

  reloaded(): void {
    if (this.keySpaces.areSeparate(this.store)) this.moveWatches();
    this.clients.reloaded();
    this.cluster.reloaded();
  }

  stop(): void {
    this.clients.stop();
    this.cluster.stop();
  }

  /**
   * Cancels the watches on Synod's internal keys after their migration to a separate key space. Watchers receive a compaction error, so
   * they reread the keys and watch again.
   */
  private moveWatches(): void {
    const { revision } = this.keySpaces.cluster.meta(this.store);
    this.clients.endAsCompacted(({ span }) => isReserved(span), revision);
  }
}
