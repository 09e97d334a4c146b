import {
  type Counted,
  dispatchProtocol,
  type Offers,
  POLL_US,
  type QueueRequest,
  type QueueResponse,
  type Take,
} from '@synod/messages';
import { type ClientPorts, FailoverClient, type StoreClient } from '@synod/routing';
import { type Call, orWithin, SynodError, waitFor } from '@synod/runtime';
import { Dispatchers } from './dispatchers';
import type { QueueKeys } from './layout';

const TIMEOUT_US = 30_000_000;
const RULES = { effect: 'read', tryTimeoutUs: POLL_US + 2_000_000 } as const;

/** Sends requests to the dispatchers of queues. */
export class DispatchClient {
  private failover: FailoverClient<QueueRequest, QueueResponse> | undefined;
  /** Dispatchers for this client's workers, while the cluster has none. Workers of different clients then race for their leases. */
  private readonly own: Dispatchers;

  constructor(
    private readonly ports: ClientPorts,
    private readonly store: StoreClient,
  ) {
    this.own = new Dispatchers(store, ports);
  }

  async take(keys: QueueKeys, take: Take, call: Call): Promise<Offers> {
    const request = { kind: 'take', queue: keys.queue, ...take } as const;
    const { router, routing } = this.store;
    const isServed =
      this.own.all.length > 0 ? routing.store.supports('dispatchers') : await router.supports('dispatchers', { call });
    const answer = isServed
      ? await this.ask(keys, request, call)
      : await waitFor(
          this.ports,
          call,
          this.own.handle(request, () => call.signal?.aborted === true),
          'a message',
        );
    if (answer.kind === 'offers') return answer;
    throw new SynodError('corrupt', `a dispatcher answered a take with ${answer.kind}`);
  }

  /** Returns no counts if the cluster has no dispatchers yet. */
  async count(keys: QueueKeys, call: Call): Promise<Counted> {
    if (!(await this.store.router.supports('dispatchers', { call }))) return { counts: undefined, enforced: false };
    const answer = await this.ask(keys, { kind: 'count', queue: keys.queue }, call);
    if (answer.kind === 'counted') return answer;
    throw new SynodError('corrupt', `a dispatcher answered a count with ${answer.kind}`);
  }

  /** @throws {SynodError} `failed-precondition` with the name of the feature, if the cluster has no dispatchers yet */
  require(name: string, call: Call): Promise<void> {
    return this.store.router.require('dispatchers', name, { call });
  }

  close(): void {
    this.own.stopAll();
    this.failover?.close();
  }

  private ask(keys: QueueKeys, request: QueueRequest, call: Call): Promise<QueueResponse> {
    const { routing, router } = this.store;
    router.closed.throwIfAborted();
    this.own.stopAll();
    this.failover ??= new FailoverClient(this.ports, dispatchProtocol(), () => routing.cluster?.clusterId);
    const leader = routing.shard(routing.shardOf(Buffer.from(keys.settings)));
    return this.failover.ask(leader, request, orWithin(call, this.ports.clock, TIMEOUT_US), RULES);
  }
}
