import { type Guard, identifyWith } from '@synod/access';
import {
  checkWatchedKeys,
  CLIENT_METHODS,
  type Notice,
  noticeProtocol,
  type Subscription,
  type WatchedKeys,
} from '@synod/messages';
import {
  type Cancel,
  type Connection,
  type ConnectionHandler,
  type Log,
  SynodError,
  type Transport,
} from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import { authorizeWatch } from '../requests/kinds/changes';
import type { Feed, Subscriber } from '../requests/watches/feeds';
import type { NodeWatches } from '../requests/watches/node-watches';

/** Maximum number of subscriptions on a node. Further watches ask for their changes every second. */
const SUBSCRIPTIONS_MAX = 65_536;

/** Subscription of one watch. It sends one notification for each request, so a watch that does not read receives nothing. */
class Waiting implements Subscriber {
  feed: Feed | undefined;
  /** Position of the watch; undefined after the notification. */
  afterTs: Timestamp | undefined;
  /** Function that ends the checks of the watcher's rights. */
  stopFollowing: Cancel | undefined;

  constructor(readonly notify: (ts: Timestamp) => void) {}

  check(): void {
    if (this.feed === undefined || this.afterTs === undefined || this.feed.latestTs <= this.afterTs) return;
    this.afterTs = undefined;
    this.notify(this.feed.latestTs);
  }
}

/** Wakes the watches of clients. A notification is only advice: the watch then asks the leaders for the changes. */
export class Notifier {
  /** Number of subscriptions. */
  count = 0;

  constructor(
    private readonly watches: NodeWatches,
    private readonly guard: Guard,
    private readonly clusterId: () => string | undefined,
    private readonly ports: { readonly transport: Transport; readonly log: Log },
  ) {
    const identify = identifyWith(guard, 'synod.storage.v1.Storage/Notify');
    ports.transport.serve(noticeProtocol(), (connection) => this.accept(connection), identify);
  }

  private accept(connection: Connection<Notice>): ConnectionHandler<Subscription> {
    const { feeds } = this.watches;
    const all = new Map<number, Waiting>();
    const end = (id: number): void => {
      const waiting = all.get(id);
      if (waiting === undefined) return;
      all.delete(id);
      this.count--;
      waiting.stopFollowing?.();
      if (waiting.feed !== undefined) feeds.unsubscribe(waiting.feed, waiting);
      this.watches.sweepLater();
    };
    const closed = (): void => all.forEach((_, id) => end(id));
    const send = (notification: Notice): void => {
      if (connection.send(notification)) return;
      // The client subscribes again on a new connection, so the notification is not lost.
      connection.close();
      closed();
    };
    // The watch learns the reason from its next request for changes.
    const refuse = (id: number): void => {
      end(id);
      send({ id, ts: 0n });
    };
    const subscribe = async ({ id, afterTs, clusterId }: Subscription, keys: WatchedKeys): Promise<void> => {
      const waiting = all.get(id) ?? new Waiting((ts) => send({ id, ts }));
      if (!all.has(id)) this.count++;
      all.set(id, waiting);
      if (this.count > SUBSCRIPTIONS_MAX) throw new SynodError('overloaded', 'the node has too many watches');
      // The timestamps of another cluster may lie in the client's future.
      if (clusterId !== this.clusterId()) throw new SynodError('unavailable', 'the node is not in this cluster');
      checkWatchedKeys(keys);
      const permit = await this.guard.admit(
        connection.caller,
        'notify',
        CLIENT_METHODS['synod.storage.v1.Storage'].Notify.callers,
      );
      if (all.get(id) !== waiting) return;
      waiting.stopFollowing ??= permit.follow(() => refuse(id));
      authorizeWatch(keys, permit);
      waiting.feed ??= feeds.subscribe(keys, waiting);
      waiting.afterTs = afterTs;
      waiting.check();
    };
    return {
      closed,
      receive: (subscription) => {
        const { id, keys } = subscription;
        if (keys === undefined) return end(id);
        subscribe(subscription, keys).catch((error: unknown) => {
          if (!(error instanceof SynodError)) this.ports.log.error('a subscription failed', { error: String(error) });
          refuse(id);
        });
      },
    };
  }
}
