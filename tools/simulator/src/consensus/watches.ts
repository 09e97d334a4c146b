import { type Anomaly, type Incarnation, verdictOf, type World } from '@synod/simulation';
import { SynodError } from '@synod/runtime';
import { RESERVED } from '../../../../apps/consensus/src/state/reserved';
import { prefixRangeEnd, spanIncludes, spanOf } from '../../../../apps/consensus/src/state/span';
import { rangeRequest } from '../../../../apps/consensus/src/state/requests';
import { byRevision, type WatchedEvent } from '../../../../apps/consensus/src/watch/watch-hub';
import type { CoordinationRegisters } from '../workload/coordination-registers';
import type { Tally, Workload } from '../workload/workload';
import type { Machine } from './machine';
import type { MemberClient } from './member-client';

/** Key prefix of the registers. */
export const PREFIX = Buffer.from('reg/');
export const PREFIX_END = prefixRangeEnd(PREFIX);
export const SPAN = spanOf(PREFIX, PREFIX_END);
const ALL_KEYS = spanOf(Buffer.from([0]), Buffer.from([0]));
/** Revision of the first change in a new cluster. */
const FROM = 2n;

/** Events of one revision, as a watch delivered them. */
export interface Shown {
  readonly revision: bigint;
  readonly events: readonly WatchedEvent[];
}

/** Test client that watches all keys, and repeatedly reopens its watch on other members. */
interface Observer {
  readonly name: string;
  /** Events that a watch received for the register workload's keys, in delivery order. */
  readonly seen: Shown[];
  /** Revision from which the next watch must start. */
  next: bigint;
  open: { readonly at: Incarnation; readonly watch: { readonly caughtUp: boolean; cancel(): void } } | undefined;
}

/** Serializable read: the value of a key on one member, at the member's own revision. */
interface Look {
  readonly key: string;
  readonly revision: bigint;
  readonly value: string | undefined;
}

/**
 * Workload that watches the registers and runs serializable reads on them. All watches must deliver the same history, in order and without
 * gaps. The history must contain every acknowledged write, and every state that a serializable read returns. Each revision must change at
 * least one client key and none of Synod's internal keys.
 */
export class Watches implements Workload<MemberClient> {
  readonly name = 'watches';
  readonly clients = 2;
  private readonly observers: Observer[] = [];
  private readonly looks: Look[] = [];
  private readonly intrusions: Anomaly[] = [];
  private end = 0n;

  constructor(
    private readonly context: { readonly world: World; readonly tally: Tally },
    private readonly registers: CoordinationRegisters,
  ) {
    for (let index = 0; index < this.clients; index++) {
      this.observers.push({ name: `observer ${index + 1}`, seen: [], next: FROM, open: undefined });
    }
  }

  async step(host: MemberClient, client: number): Promise<void> {
    const observer = this.observers[client];
    if (observer === undefined) return;
    const alive = observer.open !== undefined && observer.open.at.state !== 'dead';
    if (!alive || host.random.below(6) === 0) this.open(observer, host.any());
    if (host.random.below(2) === 0) await this.look(host);
  }

  /** Highest revision up to which all watching clients have received every event. */
  get shownToAll(): bigint {
    const [first = 0n, ...others] = this.observers.map(({ next }) => next - 1n);
    return others.reduce((least, each) => (each < least ? each : least), first);
  }

  /** All events so far; complete after `finish`. */
  get history(): readonly Shown[] {
    return this.observers[0]?.seen ?? [];
  }

  /** Returns the contents of the registers at a revision. */
  stateAt(revision: bigint): ReadonlyMap<string, string> {
    const state = new Map<string, string>();
    for (const { revision: at, events } of this.history) {
      if (at > revision) break;
      for (const event of events) happen(state, event);
    }
    return state;
  }

  /** Waits until every watch has delivered all events. */
  async finish(host: MemberClient): Promise<void> {
    const { revision } = await host.coordination.range(PREFIX, PREFIX_END);
    this.end = revision;
    for (const observer of this.observers) {
      const machine = host.any();
      while ((machine?.node.host?.host.revision ?? 0n) < revision) await host.pause(20_000);
      this.open(observer, machine);
      while (observer.open?.watch.caughtUp !== true) await host.pause(20_000);
      observer.open.watch.cancel();
    }
  }

  check() {
    return [
      { name: 'watch-in-order', verdict: verdictOf(this.observers.flatMap(outOfOrder)) },
      { name: 'watches-agree', verdict: verdictOf(this.disagreements()) },
      { name: 'watch-complete', verdict: verdictOf(this.missing()) },
      { name: 'serializable-reads-are-of-the-past', verdict: verdictOf(this.strangeLooks()) },
      { name: 'metadata-stays-apart', verdict: verdictOf(this.intrusions) },
    ];
  }

  private open(observer: Observer, machine: Machine | undefined): void {
    observer.open?.watch.cancel();
    observer.open = undefined;
    const { host, incarnation } = machine?.node ?? {};
    if (host === undefined || incarnation === undefined) return;
    const watch = host.host.watches.watch(
      { span: ALL_KEYS, startRevision: observer.next, withoutPuts: false, withoutDeletes: false, previous: false },
      {
        deliver: (events, revision) => {
          for (const shown of byRevision(events)) {
            this.checkApart(observer.next, shown);
            const registers = shown.events.filter(({ entry }) => spanIncludes(SPAN, entry.key));
            if (registers.length > 0) observer.seen.push({ ...shown, events: registers });
            observer.next = shown.revision + 1n;
          }
          observer.next = revision + 1n;
          return true;
        },
        compacted: (revision) => this.context.world.fail(new Error(`${observer.name}: compacted at ${revision}`)),
      },
    );
    observer.open = { at: incarnation, watch };
  }

  /**
   * Checks that Synod's internal writes are invisible to clients: they must neither advance the client-visible revision nor produce watch
   * events.
   */
  private checkApart(next: bigint, shown: Shown): void {
    if (shown.revision > next) {
      this.intrusions.push(anomaly('revision-without-change', `no event at ${next}, then ${lineOf(shown)}`));
    }
    if (shown.events.some(({ entry }) => spanIncludes(RESERVED, entry.key))) {
      this.intrusions.push(anomaly('metadata-shown', lineOf(shown)));
    }
  }

  private async look(host: MemberClient): Promise<void> {
    const keys = this.registers.keys();
    const key = keys[host.random.below(keys.length)] ?? '';
    try {
      const { revision, entries } = await host.call('unavailable', (node) =>
        node.host.range(rangeRequest(Buffer.from(key), Buffer.alloc(0)), true),
      );
      this.looks.push({ key, revision, value: entries[0]?.value.toString() });
      this.context.tally.acknowledged++;
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      this.context.tally.failed++;
    }
  }

  private disagreements(): Anomaly[] {
    const [first, ...others] = this.observers.map(({ seen }) => seen.map(lineOf));
    return others.flatMap((lines) => {
      const at = lines.findIndex((line, index) => line !== first?.[index]);
      if (at < 0 && lines.length === first?.length) return [];
      const place = at < 0 ? Math.min(lines.length, first?.length ?? 0) : at;
      return [
        anomaly('watches-differ', `${first?.[place] ?? 'no more events'} and ${lines[place] ?? 'no more events'}`),
      ];
    });
  }

  private missing(): Anomaly[] {
    const shown = new Map(this.observers[0]?.seen.map((each) => [each.revision, each]));
    return this.registers.acknowledgedWrites().flatMap(({ key, value, revision }) => {
      if (revision > this.end) return [];
      const event = shown.get(revision)?.events[0];
      // Deleting an absent key creates no event.
      if (event === undefined && value === undefined) return [];
      const same =
        event?.entry.key.toString() === key &&
        (event.type === 'put' ? event.entry.value.toString() : undefined) === value;
      if (same) return [];
      return [
        anomaly(
          'write-not-shown',
          `${key} = ${value ?? 'nothing'} at ${revision}, but the watch delivered ${event === undefined ? 'nothing' : lineOf({ revision, events: [event] })}`,
        ),
      ];
    });
  }

  /** Checks that each serializable read matches the history at that read's revision. */
  private strangeLooks(): Anomaly[] {
    const { history } = this;
    const state = new Map<string, string>();
    const anomalies: Anomaly[] = [];
    let place = 0;
    for (const { key, revision, value } of this.looks.toSorted((a, b) => Number(a.revision - b.revision))) {
      for (let next = history[place]; next !== undefined && next.revision <= revision; next = history[++place]) {
        for (const event of next.events) happen(state, event);
      }
      if (state.get(key) === value) continue;
      anomalies.push(
        anomaly(
          'state-that-never-was',
          `${key} = ${value ?? 'nothing'} at ${revision}, expected ${state.get(key) ?? 'nothing'}`,
        ),
      );
    }
    return anomalies;
  }
}

function happen(state: Map<string, string>, { type, entry }: WatchedEvent): void {
  if (type === 'put') state.set(entry.key.toString(), entry.value.toString());
  else state.delete(entry.key.toString());
}

function outOfOrder({ name, seen }: Observer): Anomaly[] {
  const at = seen.findIndex(({ revision }, index) => revision <= (seen[index - 1]?.revision ?? 0n));
  return at < 0 ? [] : [anomaly('watch-went-back', `${name}: ${seen[at]?.revision} after ${seen[at - 1]?.revision}`)];
}

export function lineOf({ revision, events }: Shown): string {
  const each = events.map(
    ({ type, entry }) => `${type} ${entry.key.toString()} ${type === 'put' ? entry.value.toString() : ''}`,
  );
  return `${revision}: ${each.join('; ')}`;
}

function anomaly(name: string, detail: string): Anomaly {
  return { name, detail, operations: [] };
}
