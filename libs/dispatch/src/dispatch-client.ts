import {
  type AnswerTo,
  type Counted,
  dispatchProtocol,
  type Offers,
  POLL_US,
  type QueueRequest,
  type QueueResponse,
  type Take,
} from '@synod/messages';
import type { QueueKeys } from '@synod/queues';
import { type ClientPorts, FailoverClient } from '@synod/routing';
import { type Call, orWithin, waitFor } from '@synod/runtime';
import type { StoreClient } from '@synod/store-client';
import { Dispatchers } from './dispatchers';

const TIMEOUT_US = 30_000_000;
const RULES = { tryTimeoutUs: POLL_US + 2_000_000 } as const;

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
    const request = { kind: 'take', ...addressOf(keys), ...take } as const;
    const { router, routing } = this.store;
    if (!keys.namespace.isDefault) await this.requireNamespaces(call);
    const isServed =
      this.own.all.length > 0 ? routing.store.supports('dispatchers') : await router.supports('dispatchers', { call });
    if (isServed) return this.ask(keys, request, call);
    const offers = this.own.open(keys).take(take, () => call.signal?.aborted === true);
    return waitFor(this.ports, call, offers, 'a message');
  }

  /** Returns no counts if the cluster has no dispatchers yet. */
  async count(keys: QueueKeys, call: Call): Promise<Counted> {
    if (!keys.namespace.isDefault) await this.requireNamespaces(call);
    if (!(await this.store.router.supports('dispatchers', { call }))) return { counts: undefined, enforced: false };
    return this.ask(keys, { kind: 'count', ...addressOf(keys) }, call);
  }

  /** @throws {SynodError} `failed-precondition` with the name of the feature, if the cluster has no dispatchers yet */
  require(name: string, call: Call): Promise<void> {
    return this.store.router.require('dispatchers', name, { call });
  }

  close(): void {
    this.own.stopAll();
    this.failover?.close();
  }

  /** A node of an earlier release would answer for the queue of that name in the default namespace. */
  private requireNamespaces(call: Call): Promise<void> {
    return this.store.router.require('namespaces', 'a queue in a namespace', { call });
  }

  private async ask<const R extends QueueRequest>(keys: QueueKeys, request: R, call: Call): Promise<AnswerTo<R>> {
    const { routing, router } = this.store;
    // A new client may know the store version before it knows the shards.
    if (routing.cluster === undefined) await router.ready({ call, timeoutUs: TIMEOUT_US });
    router.closed.throwIfAborted();
    this.own.stopAll();
    this.failover ??= new FailoverClient(
      { ...this.ports, routes: routing.routes },
      dispatchProtocol(),
      () => routing.cluster?.clusterId,
    );
    const leader = routing.shard(routing.shardOf(Buffer.from(keys.settings)));
    return this.failover.ask(leader, request, orWithin(call, this.ports.clock, TIMEOUT_US), RULES);
  }
}

function addressOf({ queue, namespace }: QueueKeys): Pick<QueueRequest, 'queue' | 'namespace'> {
  return namespace.isDefault ? { queue } : { queue, namespace: namespace.name };
}
