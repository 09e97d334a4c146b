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
import { type Call, conceal, orWithin } from '@synod/runtime';
import type { StoreClient } from '@synod/store-client';

const TIMEOUT_US = 30_000_000;
const RULES = { tryTimeoutUs: POLL_US + 2_000_000 } as const;

/** Sends requests to the dispatchers of queues. */
export class DispatchClient {
  static {
    conceal(this, 'DispatchClient');
  }

  private failover: FailoverClient<QueueRequest, QueueResponse> | undefined;

  constructor(
    private readonly ports: ClientPorts,
    private readonly store: StoreClient,
  ) {}

  take(keys: QueueKeys, take: Take, call: Call): Promise<Offers> {
    return this.ask(keys, { kind: 'take', ...addressOf(keys), ...take }, call);
  }

  count(keys: QueueKeys, call: Call): Promise<Counted> {
    return this.ask(keys, { kind: 'count', ...addressOf(keys) }, call);
  }

  close(): void {
    this.failover?.close();
  }

  private async ask<const R extends QueueRequest>(keys: QueueKeys, request: R, call: Call): Promise<AnswerTo<R>> {
    const { routing, router } = this.store;
    if (routing.cluster === undefined) await router.ready({ call, timeoutUs: TIMEOUT_US });
    router.closed.throwIfAborted();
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
