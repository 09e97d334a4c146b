import type { Change } from '@synod/messages';
import { onAbort, UNLIMITED } from '@synod/runtime';
import type { Context } from '../context';
import { LastingWatch } from './lasting-watch';
import { ConditionLookup, SetsByText } from './lookup';
import { addOldRecords, type Transition, transitionOf } from './transitions';

/** Live query, as its router sees it. */
export interface Recipient {
  readonly needsOldRecords: boolean;
  /** Handles those changes of whole commits that the look-ups have found for it. */
  receive(transitions: readonly Transition[]): void;
  /** Learns that a result from before a timestamp must be read again. */
  outdate(ts: bigint): void;
}

/** Changes that have arrived during one read. */
interface Backlog {
  batches: (readonly Transition[])[];
  bytes: number;
}

/** Size at which a backlog is dropped. The backlogs of a router hold the same batches, so this limits their sum too. */
const BACKLOG_BYTES_MAX = 16 << 20;

/** Watches the records below one key prefix, parses each change once, and passes it to the live queries that it may concern. */
export class ChangeRouter {
  readonly byCondition = new ConditionLookup<Recipient>();
  readonly byPlace = new SetsByText<Recipient>();
  /** Watches of the records, and of the collection's definition. */
  readonly watches: readonly LastingWatch[];
  private readonly recipients = new Set<Recipient>();
  private readonly needingOldRecords = new Set<Recipient>();
  private readonly backlogs = new Map<Recipient, Backlog>();

  constructor(
    private readonly context: Context,
    prefix: Buffer,
    private readonly life: AbortController,
  ) {
    const records = new LastingWatch(context, { key: prefix, isPrefix: true }, life, {
      changed: (changes, beforeTs) => this.changed(changes, beforeTs),
      skipped: (ts) => this.outdate(ts),
    });
    const { watch, routers } = context.shares.use(`definition ${context.layout.name}`, life, (own) =>
      watchDefinition(context, own),
    );
    routers.add(this);
    onAbort(life.signal, () => routers.delete(this));
    this.watches = [records, watch];
  }

  add(recipient: Recipient, until: AbortSignal): void {
    this.recipients.add(recipient);
    if (recipient.needsOldRecords) this.needingOldRecords.add(recipient);
    onAbort(until, () => {
      this.recipients.delete(recipient);
      this.needingOldRecords.delete(recipient);
    });
  }

  /** Keeps all changes during a read, because only its result tells which of them matter. */
  beginBacklog(recipient: Recipient): void {
    this.backlogs.set(recipient, { batches: [], bytes: 0 });
  }

  endBacklog(recipient: Recipient): Transition[] {
    const batches = this.backlogs.get(recipient)?.batches ?? [];
    this.backlogs.delete(recipient);
    return batches.flat();
  }

  outdate(ts: bigint): void {
    for (const recipient of this.recipients) recipient.outdate(ts);
  }

  private async changed(changes: readonly Change[], beforeTs: bigint): Promise<void> {
    const { layout } = this.context;
    const transitions = changes.map((change) => transitionOf(layout, change));
    const lastTs = lastVersionOf(changes);
    // A count that is added after this check reads a snapshot that includes these changes.
    if (this.needingOldRecords.size > 0) {
      const call = { ...UNLIMITED, signal: this.life.signal };
      if (!(await addOldRecords(this.context, transitions, beforeTs, call)))
        for (const recipient of this.needingOldRecords) recipient.outdate(lastTs);
    }
    const bytes = transitions.reduce((sum, transition) => sum + transition.bytes, 0);
    for (const [recipient, backlog] of this.backlogs) {
      backlog.batches.push(transitions);
      backlog.bytes += bytes;
      if (backlog.bytes <= BACKLOG_BYTES_MAX) continue;
      recipient.outdate(lastTs);
      this.beginBacklog(recipient);
    }
    for (const [recipient, found] of this.lookUp(transitions)) recipient.receive(found);
  }

  private lookUp(transitions: readonly Transition[]): Map<Recipient, Transition[]> {
    const found = new Map<Recipient, Transition[]>();
    for (const transition of transitions) {
      const visit = (recipient: Recipient): void => {
        const list = found.get(recipient);
        if (list === undefined) found.set(recipient, [transition]);
        else if (list.at(-1) !== transition) list.push(transition);
      };
      const { place, before, after } = transition;
      this.byPlace.get(place)?.forEach(visit);
      if (before !== undefined) this.byCondition.search(before, visit);
      if (after !== undefined) this.byCondition.search(after, visit);
    }
    return found;
  }
}

/** Outdates all results when the definition changes: a query may then have another plan and other cursors, or no index. */
function watchDefinition(
  context: Context,
  life: AbortController,
): { readonly watch: LastingWatch; readonly routers: Set<ChangeRouter> } {
  const routers = new Set<ChangeRouter>();
  const outdate = (ts: bigint): void => routers.forEach((router) => router.outdate(ts));
  const watch = new LastingWatch(context, { key: context.layout.prefix, isPrefix: false }, life, {
    changed: (changes) => outdate(lastVersionOf(changes)),
    skipped: outdate,
  });
  return { watch, routers };
}

function lastVersionOf(changes: readonly Change[]): bigint {
  return (changes.at(-1) as Change).version;
}
