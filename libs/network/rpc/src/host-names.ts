import dns, { type LookupAddress } from 'node:dns';
import { isIP, type LookupFunction } from 'node:net';
import { backgroundTimers, type Cancel, type Clock, type Log, systemClock, type Timers } from '@synod/runtime';
import { parseAddress } from './address';

/** Duration from which a lookup counts as slow. */
const SLOW_US = 1_000_000;
/** Resolution with which a lookup is timed. */
const STEP_US = 100_000;
/** Time after the start of a lookup at which dials stop waiting for it, and use the last good addresses. */
const PATIENCE_US = 100_000;
/** Time for which the result of a lookup is used without another lookup. */
const FRESH_US = 1_000_000;
/** Addresses from a slow lookup are used for this multiple of its duration, so that the lookups of other names get their turn. */
const FRESH_FACTOR = 4;
const FRESH_US_MAX = 30_000_000;
/** Maximum number of names. The oldest name is forgotten first. */
const NAMES_MAX = 4_096;

/** Change in how a name resolves. A repetition of the same trouble is no event. */
export type LookupEvent =
  | { readonly kind: 'slow'; readonly host: string; readonly tookMs: number }
  | { readonly kind: 'failed'; readonly host: string; readonly error: Error; readonly kept: readonly LookupAddress[] }
  | { readonly kind: 'recovered'; readonly host: string };

export interface HostNamePorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly lookUp: (host: string) => Promise<LookupAddress[]>;
}

interface Name {
  /** Addresses from the latest successful lookup. */
  addresses: readonly LookupAddress[];
  /** Error of the latest lookup. */
  failure: Error | undefined;
  /** Duration of the latest lookup. */
  tookUs: number;
  freshUntilUs: number;
  /** Lookup in progress. `overdue` resolves at its end, or after `PATIENCE_US`. */
  lookup: { readonly ended: Promise<void>; readonly overdue: Promise<void> } | undefined;
}

/**
 * Resolves host names for dials, and keeps the last good addresses of each name. A lookup cannot be cancelled, and holds a thread that the
 * disks need too. So a name has one lookup at a time, and that lookup outlives the dial that began it.
 */
export class HostNames {
  private readonly names = new Map<string, Name>();
  private readonly observers = new Set<(event: LookupEvent) => void>();

  constructor(private readonly ports: HostNamePorts) {}

  /**
   * Returns the IPv4 and IPv6 addresses of a host. Waits without a time limit only if the name has never resolved.
   * @throws the error of the lookup, if the name has never resolved
   */
  async resolve(host: string): Promise<readonly LookupAddress[]> {
    const family = isIP(host);
    if (family !== 0) return [{ address: host, family }];
    const name = this.refreshed(host);
    await (name.addresses.length > 0 ? name.lookup?.overdue : name.lookup?.ended);
    if (name.addresses.length === 0) throw name.failure ?? new Error(`${host} has no address`);
    return name.addresses;
  }

  /** Waits until a dial of `host:port` would not wait for a lookup. Never rejects: the dial reports what is wrong with the address. */
  async ready(address: string): Promise<void> {
    try {
      await this.resolve(parseAddress(address).host);
    } catch {
      return;
    }
  }

  /** Function for the option `lookup` of Node's sockets. */
  readonly lookup: LookupFunction = (host, { all }, callback) => {
    this.resolve(host).then(
      (found) =>
        all === true ? callback(null, [...found]) : callback(null, found[0]?.address ?? '', found[0]?.family),
      (error: NodeJS.ErrnoException) => callback(error, []),
    );
  };

  /** Returns the end of the lookup that is in progress for a host; undefined if there is none. */
  pending(host: string): Promise<void> | undefined {
    return this.names.get(host)?.lookup?.ended;
  }

  /** Reports whether dials of a host are waiting for its first address. */
  isAwaited(host: string): boolean {
    const name = this.names.get(host);
    return name?.lookup !== undefined && name.addresses.length === 0;
  }

  /** Reports whether the latest lookup of a host was slow. */
  isSlow(host: string): boolean {
    return (this.names.get(host)?.tookUs ?? 0) >= SLOW_US;
  }

  /** Reports whether the latest lookup of a host failed. */
  hasFailed(host: string): boolean {
    return this.names.get(host)?.failure !== undefined;
  }

  /** Calls `observer` for each later event, and at once for each name that is slow already. */
  observe(observer: (event: LookupEvent) => void): Cancel {
    for (const [host, name] of this.names) if (this.isSlow(host)) observer(slowEvent(host, name));
    this.observers.add(observer);
    return () => void this.observers.delete(observer);
  }

  /** Writes a line for each event, until the returned function is called. */
  logTo(log: Log): Cancel {
    return this.observe((event) => {
      const { host } = event;
      switch (event.kind) {
        case 'slow':
          return log.warn('a name lookup is slow; check the name servers', { host, tookMs: event.tookMs });
        case 'failed': {
          const kept = event.kept.map(({ address }) => address).join() || undefined;
          return log.warn('a name does not resolve', { host, error: event.error.message, kept });
        }
        case 'recovered':
          return log.info('a name resolves again', { host });
      }
    });
  }

  /** Returns the state of a name. Begins a lookup unless the state is fresh. */
  private refreshed(host: string): Name {
    const { clock, timers } = this.ports;
    let name = this.names.get(host);
    if (name === undefined) {
      name = { addresses: [], failure: undefined, tookUs: 0, freshUntilUs: -Infinity, lookup: undefined };
      const [oldest = ''] = this.names.keys();
      if (this.names.size === NAMES_MAX) this.names.delete(oldest);
      this.names.set(host, name);
    }
    if (name.lookup !== undefined || clock.monotonicUs() < name.freshUntilUs) return name;
    const ended = this.lookUp(host, name);
    const overdue = new Promise<void>((resolve) => void ended.then(timers.after(PATIENCE_US, resolve)).then(resolve));
    name.lookup = { ended, overdue };
    return name;
  }

  private async lookUp(host: string, name: Name): Promise<void> {
    const { clock, timers, lookUp } = this.ports;
    // Count steps, not elapsed time: a pause of this process is not the fault of a name server.
    let tookUs = 0;
    const step = (): void => {
      tookUs += STEP_US;
      cancel = timers.after(STEP_US, step);
    };
    let cancel = timers.after(STEP_US, step);
    const result = await lookUp(host).catch((error: Error) => error);
    cancel();
    const before = { ...name };
    if (Array.isArray(result)) [name.addresses, name.failure] = [result, undefined];
    else name.failure = result;
    name.tookUs = tookUs;
    name.lookup = undefined;
    const restUs = name.addresses.length > 0 ? Math.min(FRESH_US_MAX, FRESH_FACTOR * tookUs) : 0;
    name.freshUntilUs = clock.monotonicUs() + Math.max(FRESH_US, restUs);

    if (tookUs >= SLOW_US && before.tookUs < SLOW_US) this.emit(slowEvent(host, name));
    if (name.failure !== undefined && before.failure === undefined)
      this.emit({ kind: 'failed', host, error: name.failure, kept: name.addresses });
    if (name.failure === undefined && before.failure !== undefined) this.emit({ kind: 'recovered', host });
  }

  private emit(event: LookupEvent): void {
    for (const observer of this.observers) observer(event);
  }
}

function slowEvent(host: string, { tookUs }: Name): LookupEvent {
  return { kind: 'slow', host, tookMs: Math.round(tookUs / 1_000) };
}

/** Names of this process. All dials share them, as they share the threads that run the lookups. */
export const hostNames = /* @__PURE__ */ new HostNames({
  clock: systemClock,
  timers: backgroundTimers,
  lookUp: (host) => dns.promises.lookup(host, { all: true }),
});
