import { type Guard, identifyWith, type Permit } from '@synod/access';
import { type Budget, Dispatchers } from '@synod/dispatch';
import {
  CLIENT_METHODS,
  dispatchProtocol,
  findNamespaces,
  type MessageCounts,
  Namespace,
  NAMESPACE_MARKS,
  type QueueRequest,
  type QueueResponse,
  QUEUES_PREFIX,
  watchedRange,
} from '@synod/messages';
import { QueueKeys } from '@synod/queues';
import type { ClientPorts } from '@synod/routing';
import { type Caller, type Scheduler, serveRequests, SynodError, UNLIMITED, type Work } from '@synod/runtime';
import { BARE_COUNTS, findQueues, readPage, type StoreClient } from '@synod/store-client';
import type { ShardId } from '@synod/two-phase-commit';
import type { BackgroundTask } from '../maintenance/background-task';
import type { RequestNode } from '../requests/declaration';
import type { StorageReach } from './storage-reach';

/** Maximum number of workers that wait at this node. */
const POLLS_MAX = 65_536;
/** Shortest time between two searches for queues that nobody has asked for. */
const DISCOVERY_US = 60_000_000;
/** Maximum number of bare queues in the metrics. */
const BARE_SAMPLES_MAX = 10_000;

/** Runs the dispatchers of the queues whose settings lie in a shard that this node leads. */
export class DispatchService implements BackgroundTask {
  private readonly dispatchers: Dispatchers;
  private discoveredUs = -Infinity;
  /** Queues of this node that were bare at the last search. */
  private bare: readonly QueueKeys[] = [];

  constructor(
    private readonly node: Pick<RequestNode, 'hostOf' | 'replicas'> & { readonly reach: Pick<StorageReach, 'refused'> },
    private readonly store: Pick<StoreClient, 'routing' | 'router' | 'timestamps' | 'direct' | 'watches' | 'holds'>,
    private readonly guard: Guard,
    private readonly ports: ClientPorts & { readonly scheduler: Scheduler },
    budget?: Budget,
  ) {
    this.dispatchers = new Dispatchers(store, ports, budget);
    serveRequests(ports, dispatchProtocol(), this.handle.bind(this), {
      identify: identifyWith(guard, 'synod.storage.v1.Dispatch/Poll'),
      inflightMax: POLLS_MAX,
      // A poll may wait for long, and costs nothing meanwhile.
      schedule: { scheduler: ports.scheduler, clock: ports.clock, demandOf: () => ({ lane: 'read', bytes: 0 }) },
      clusterId: () => store.routing.cluster?.clusterId,
      storeVersion: () => store.routing.store.version,
      failed: (error) => ports.log.error('a dispatcher failed', { error: String(error) }),
    });
  }

  tick(): void {
    this.dispatchers.stopIdle();
  }

  leadershipChanged(): void {
    this.discoveredUs = -Infinity;
    this.bare = this.bare.filter((keys) => this.leads(keys));
    for (const dispatcher of this.dispatchers.all) if (!this.leads(dispatcher.keys)) dispatcher.stop();
  }

  removed(): void {
    this.leadershipChanged();
  }

  stop(): void {
    this.dispatchers.stopAll();
  }

  /** Returns the counts for the metrics. A queue whose workers are gone matters most, so this also starts the missing dispatchers. */
  sample(): (MessageCounts & { readonly queue: string })[] {
    this.discover().catch((error: unknown) =>
      this.ports.log.debug('the search for queues failed', { error: String(error) }),
    );
    const labelOf = ({ namespace, queue }: QueueKeys): string => namespace.qualify(queue);
    const byQueue = new Map<string, MessageCounts | undefined>(this.bare.map((keys) => [labelOf(keys), BARE_COUNTS]));
    for (const dispatcher of this.dispatchers.all) byQueue.set(labelOf(dispatcher.keys), dispatcher.sample());
    return [...byQueue].flatMap(([queue, counts]) => (counts === undefined ? [] : { queue, ...counts }));
  }

  private async handle(request: QueueRequest, caller: Caller | undefined, work: Work): Promise<QueueResponse> {
    const permit = await this.guard.admit(
      caller,
      request.kind,
      CLIENT_METHODS['synod.storage.v1.Dispatch'].Poll.callers,
    );
    return new Promise((resolve, reject) => {
      let isRefused = false;
      const stopFollowing = permit.follow((refusal) => {
        isRefused = true;
        reject(refusal);
      });
      this.poll(request, permit, () => isRefused || work.isAbandoned?.() === true)
        .finally(stopFollowing)
        .then(resolve, reject);
    });
  }

  private async poll(request: QueueRequest, permit: Permit, isAbandoned: () => boolean): Promise<QueueResponse> {
    const keys = new QueueKeys(request.queue, Namespace.of(request.namespace));
    const { start, end } = watchedRange({ key: Buffer.from(keys.prefix), isPrefix: true });
    permit.checkScan(start, end);
    // An offer keeps its message from other workers, so a reader must not get one.
    if (request.kind === 'take') permit.checkKey('write', Buffer.from(keys.due));
    if (this.store.routing.cluster === undefined)
      throw new SynodError('unavailable', 'the node has not joined its cluster yet');
    try {
      this.node.hostOf(this.shardOf(keys)).leadership.current();
    } catch (error) {
      this.node.reach.refused(error);
      throw error;
    }
    return this.dispatchers.handle(request, isAbandoned);
  }

  private async discover(): Promise<void> {
    const { routing, router, timestamps } = this.store;
    const nowUs = this.ports.clock.monotonicUs();
    if (nowUs - this.discoveredUs < DISCOVERY_US || routing.cluster === undefined) return;
    this.discoveredUs = nowUs;
    const paging = { readTs: await timestamps.nextFor(UNLIMITED), keysOnly: true };
    const firstKeys = async (prefix: string, start: Buffer, limit: number): Promise<Buffer[]> =>
      (await readPage(router, prefix, start, { ...paging, limit })).rows.map(({ key }) => key);
    const namespaces = await findNamespaces(
      'keys',
      async ({ start }) => (await firstKeys(NAMESPACE_MARKS.keys.first, start, 1))[0],
    );
    const led: { readonly keys: QueueKeys; readonly isBare: boolean }[] = [];
    for (const namespace of [Namespace.DEFAULT, ...namespaces]) {
      const prefix = namespace.keys.text + QUEUES_PREFIX;
      for (const { name, isBare } of await findQueues(
        (start, _, limit) => firstKeys(prefix, start, limit),
        namespace,
      )) {
        const keys = new QueueKeys(name, namespace);
        if (this.leads(keys)) led.push({ keys, isBare });
      }
    }
    // The name of a queue outlasts its workers. Thousands of dispatchers for the queues of the past would overload the node.
    this.bare = led.flatMap(({ keys, isBare }) => (isBare ? keys : [])).slice(0, BARE_SAMPLES_MAX);
    for (const { keys, isBare } of led) if (!isBare) this.dispatchers.open(keys);
  }

  private leads(keys: QueueKeys): boolean {
    return this.node.replicas.hosts.get(this.shardOf(keys))?.leads === true;
  }

  private shardOf({ settings }: QueueKeys): ShardId {
    return this.store.routing.shardOf(Buffer.from(settings));
  }
}
