import { serviceDefinition } from '@synod/messages';
import type { Service } from '@synod/metadata';
import type { Channels } from '@synod/runtime';
import { hostNames } from '@synod/rpc';
import type { NodeAddress, NodeClient } from '@synod/sdk';
import type { Target } from '../session';
import type { Facts, KnownNode, NodeFacts } from './facts';
import { parseSamples, type Sample } from './samples';
import { leastOffsetMs } from '../store/clocks';
import { fetchPage } from './status-page';

const HEALTH = serviceDefinition('grpc.health.v1.Health');
const NODE = serviceDefinition('synod.node.v1.Node');
/** Time after all samples, so that a node sends none. */
const NO_SAMPLES = Number.MAX_SAFE_INTEGER;
/** Time limit for each answer of a node. The limit is long, because people call the doctor when machines are overloaded. */
export const DEADLINE_MS = 10_000;
/** Readiness without two checks of a consensus member. Alarms have findings of their own, and a learner is no fault. */
const READYZ = '/readyz?exclude=data_corruption&exclude=non_learner';

export type Health = { readonly down: string } | { readonly down?: undefined; readonly serving: boolean };

/** Facts that a node shows on its pages `/readyz` and `/metrics`. */
type Shown = Pick<NodeFacts, 'notReady' | 'clockAheadMs' | 'metrics'>;

/** Extent of an examination. */
export interface Scope {
  /** Whether to probe the writes of each shard and to count the messages of each queue. Both wake a resting cluster. */
  readonly probes: boolean;
  /** Whether to ask for logs, settings and roles. They need the role root, and nodes log each refusal. */
  readonly asRoot: boolean;
  /** Whether to read the nodes' HTTP pages. In a secure cluster, they need a user's certificate. */
  readonly pages: boolean;
  /** Nodes that should run, although the cluster may have forgotten them with their registrations. */
  readonly expected?: readonly KnownNode[];
}

export const WHOLE: Scope = { probes: true, asRoot: true, pages: true };

/** Collects facts from individual nodes. A failed request is recorded in `gaps` and never aborts the examination. */
export class Examiner {
  readonly gaps: Facts['gaps'][number][] = [];
  private readonly checks = new Map<string, Promise<Health>>();

  constructor(
    private readonly channels: Channels,
    private readonly target: Pick<Target, 'tls' | 'tunnel'>,
    private readonly scope: Scope = WHOLE,
  ) {}

  /**
   * Checks the health of a client port, once for each address. Anybody may ask, and the answer needs no majority.
   * @param service service of a registered node; undefined for an endpoint
   */
  health(address: string, service?: Service): Promise<Health> {
    const { tunnel = false } = this.target;
    // With a tunnel, a call that names a role goes to the registered node, and the member resolves its name.
    const serverRole = tunnel ? service : (service ?? 'consensus');
    const isRelayed = tunnel && service !== undefined;
    const options = { deadlineMs: DEADLINE_MS, idempotent: true, ...(serverRole && { serverRole }) };
    const key = isRelayed ? `${address} relayed` : address;
    const check =
      this.checks.get(key) ??
      (isRelayed ? Promise.resolve() : hostNames.ready(address))
        .then(() => this.channels.callUnary(address, HEALTH.Check, {}, options))
        .then(
          ({ status }): Health => ({ serving: status === 'SERVING' }),
          (error: Error): Health => ({ down: plainReason(error.message) }),
        );
    this.checks.set(key, check);
    return check;
  }

  async examine(node: KnownNode, inside: NodeClient): Promise<NodeFacts> {
    const { address } = node;
    if (node.answersPeers === true) return { ...node, notReady: 'it is not registered' };
    if (address === undefined) return { ...node, down: 'its registration has expired' };
    const health = await this.health(address, node.service);
    if (health.down !== undefined) return { ...node, down: health.down };
    const { asRoot, pages } = this.scope;
    const [shown, settings, log] = await Promise.all([
      this.target.tunnel === true || !pages ? this.vitals({ ...node, address }, inside) : this.pages(node),
      asRoot ? this.attempt(node, 'settings', () => inside.settings({ ...node, address })) : undefined,
      asRoot ? this.attempt(node, 'log', () => inside.log({ ...node, address })) : undefined,
    ]);
    return { ...node, notReady: health.serving ? undefined : 'its health check fails', ...shown, ...settings, log };
  }

  /** Returns the result of `ask`; undefined if `ask` fails. */
  async attempt<T>({ nodeId }: Pick<KnownNode, 'nodeId'>, what: string, ask: () => Promise<T>): Promise<T | undefined> {
    try {
      return await ask();
    } catch (error) {
      this.gaps.push({ nodeId, what, reason: plainReason((error as Error).message) });
      return undefined;
    }
  }

  private async pages(node: KnownNode): Promise<Shown> {
    const sentMs = Date.now();
    const [ready, metrics] = await Promise.all([
      this.attempt(node, 'clock', () => this.page(node, READYZ)),
      this.attempt(node, 'metrics', () => this.metrics(node)),
    ]);
    if (ready === undefined) return { metrics };
    // A node of 0.5.0 shows its clock only in the header `Date`, which is coarse.
    const seconds = metrics?.find(({ name }) => name === 'synod_clock_seconds')?.value;
    const clockAheadMs =
      seconds === undefined ? ready.clockAheadMs : leastOffsetMs(seconds * 1_000, sentMs, Date.now());
    return { notReady: ready.ok ? undefined : reasonsIn(ready.text), clockAheadMs, metrics };
  }

  /** Asks the client port for the content of the pages, because a tunnel reaches no other port. */
  private async vitals(node: NodeAddress, inside: NodeClient): Promise<Shown> {
    const sentMs = Date.now();
    const vitals = await this.attempt(node, 'clock and metrics', () =>
      inside.call(node, NODE.GetVitals, { afterMs: NO_SAMPLES, withMetrics: true }),
    );
    if (vitals === undefined) return {};
    const { obstacle, nowMs, metrics } = vitals;
    return {
      notReady: obstacle === '' ? undefined : obstacle,
      clockAheadMs: leastOffsetMs(Number(nowMs), sentMs, Date.now()),
      metrics: parseSamples(metrics),
    };
  }

  private async metrics(node: KnownNode): Promise<Sample[]> {
    const { ok, text } = await this.page(node, '/metrics');
    if (!ok) throw new Error(text);
    return parseSamples(text);
  }

  private page({ service, address, httpAddress }: KnownNode, path: string) {
    // Consensus members serve the pages on their client port too. Only they use etcd's TLS flags.
    const own = this.target.tls;
    const [at, tls] = service === 'consensus' ? [address, own] : [httpAddress, own?.cluster && own];
    if (at === undefined) throw new Error('the node runs without --http-listen');
    return fetchPage(at, path, { tls, advertised: address ?? at, deadlineMs: DEADLINE_MS });
  }
}

/** Returns the reasons on a page `/readyz`. A consensus member lists all its checks there, as etcd does. */
function reasonsIn(page: string): string {
  const failed = [...page.matchAll(/^\[-\]\w+ failed: (.*)$/gm)].map(([, reason]) => reason);
  return failed.length === 0 ? page : [...new Set(failed)].join('; ');
}

/** Errors of the network, in the words of an operator. */
const PLAIN_REASONS: readonly (readonly [RegExp, string])[] = [
  [/ECONNREFUSED/, 'nothing listens on the port'],
  [/ENOTFOUND|EAI_AGAIN|Name resolution failed/, 'the host name is unknown here'],
  [/EHOSTUNREACH|ENETUNREACH/, 'there is no route to the host'],
  [/ETIMEDOUT|deadline|operation was aborted/i, `no answer within ${DEADLINE_MS / 1_000} s`],
];

function plainReason(message: string): string {
  return PLAIN_REASONS.find(([pattern]) => pattern.test(message))?.[1] ?? message;
}
