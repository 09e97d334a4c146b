import { SynodError } from '@synod/runtime';
import type { CallOptions, Lock } from '@synod/sdk';
import { type Anomaly, verdictOf, type World } from '@synod/simulation';
import { Broken } from '../broken';
import { FencedResource } from '../consensus/fenced-resource';
import type { Workload } from '../workload/workload';
import type { Application } from './application';

/** Names that overlap as keys. The last one is an election. */
const NAMES = ['lock', 'lock/a', 'lock/chair'] as const;
export const TTLS_MS = [2_000, 6_000] as const;

type Held = Pick<Lock, 'fencingToken' | 'signal' | 'release'>;

/** Workload in which applications compete for locks and a leadership. Invariant `one-holder`: a holder whose signal is quiet is the latest one. */
export class Holders implements Workload<Application> {
  readonly name = 'holders';
  readonly clients = 9;
  private readonly resources = new Map(NAMES.map((name) => [name, new FencedResource()]));
  private bids = 0;

  constructor(private readonly world: World) {}

  async step(app: Application): Promise<void> {
    const { random, synod } = app;
    const name = NAMES[random.below(NAMES.length)] ?? NAMES[0];
    const ttlMs = TTLS_MS[random.below(2)] ?? TTLS_MS[0];
    const owner = `${app.name} bid ${++this.bids}`;
    const take = async (options: CallOptions): Promise<Held | undefined> => {
      if (name !== 'lock/chair')
        return synod.locks[random.below(4) === 0 ? 'tryAcquire' : 'acquire'](name, { ...options, ttlMs });
      const leadership = await synod.coordination.elect(name, owner, { ...options, ttlMs });
      return { ...leadership, release: () => leadership.resign() };
    };
    const outcome = await app.call(take);
    if (outcome.kind !== 'yes' && outcome.error.kind === 'busy') this.world.probes.sometimes('lock-busy');
    if (outcome.kind !== 'yes' || outcome.value === undefined) return;
    const { fencingToken: token, signal } = outcome.value;
    const use = (): void => void this.resources.get(name)?.use({ owner, token, certain: !signal.aborted });
    use();
    // Some holders stay longer than the time to live, and so depend on renewals.
    for (let uses = random.below(12) === 0 ? 20 : random.below(3); uses > 0 && !signal.aborted; uses--) {
      await app.sleep(1 + random.below(300_000));
      use();
    }
    if (signal.aborted) this.world.probes.sometimes('lock-lost');
    await outcome.value.release().catch(unlessUnknown);
  }

  check() {
    return [
      { name: 'one-holder', verdict: verdictOf([...this.resources.values()].flatMap(({ anomalies }) => anomalies)) },
    ];
  }
}

/** Workload that attaches keys to leases. Invariant `lease-kept`: the key exists while the signal is quiet, and not after a revocation. */
export class LeasedKeys implements Workload<Application> {
  readonly name = 'leased-keys';
  readonly clients = 2;
  private readonly anomalies: Anomaly[] = [];

  async step(app: Application): Promise<void> {
    const { coordination } = app.synod;
    const granted = await app.call((options) => coordination.lease({ ...options, ttlMs: TTLS_MS[0] }));
    if (granted.kind !== 'yes') return;
    const lease = granted.value;
    const key = `leased/${lease.id}`;
    const expect = async (exists: boolean): Promise<void> => {
      const read = await app.call((options) => coordination.get(key, options));
      if (read.kind !== 'yes' || (read.value !== undefined) === exists || (exists && lease.signal.aborted)) return;
      this.anomalies.push({ name: exists ? 'key-gone' : 'key-left', detail: key, operations: [] });
    };
    const put = await app.call((options) => coordination.put(key, '', { ...options, lease }));
    await app.sleep(1 + app.random.below(3_000_000));
    if (put.kind === 'yes') await expect(true);
    const wasHeld = !lease.signal.aborted;
    if ((await lease.revoke().then(() => true, unlessUnknown)) && wasHeld) await expect(false);
  }

  check() {
    return [{ name: 'lease-kept', verdict: verdictOf(this.anomalies) }];
  }
}

/** Workload that closes clients in the middle of their work. */
export class Closers implements Workload<Application> {
  readonly name = 'closers';
  readonly clients = 2;

  constructor(private readonly world: World) {}

  async step(app: Application): Promise<void> {
    const { synod, random } = app;
    const held = await app.call((options) =>
      synod.locks.acquire(`lock/${app.name}`, { ...options, ttlMs: TTLS_MS[1] }),
    );
    await app.sleep(1 + random.below(6_000_000));
    await app.reconnect();
    this.world.probes.sometimes('client-closed');
    const later = await app.call((options) => synod.coordination.get('key', options));
    if (later.kind === 'yes' || (held.kind === 'yes' && !held.value.signal.aborted)) {
      throw new Broken('invariant', 'no-handle-left', `the closed client of ${app.name} still works, or holds a lock`);
    }
  }

  check() {
    return [];
  }
}

function unlessUnknown(error: unknown): false {
  if (error instanceof SynodError && ['outcome-unknown', 'unavailable'].includes(error.kind)) return false;
  throw error;
}
