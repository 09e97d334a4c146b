// A split gives the end of a shard's span to a child. The child is an ordinary new group, placed on the ring like any other, and gets its
// rows through its own log. The parent's leader takes these steps:
//
//   1. order     someone writes the child's descriptor, marked as pending; its members start           metadata
//   2. begin     after a consistency check, the parent starts a journal of the child's changed rows     parent's log
//   3. copy      all rows of the span, then those that the journal names, until few are left           child's log
//   4. commit    the parent gives the span up, at a moment when it has no lock there                   parent's log
//   5. hand over the rest of the journal; the child becomes the owner                                  child's log
//   6. publish   the descriptor loses its mark, and clients go to the child                            metadata
//   7. purge     the parent deletes the moved rows and the journal                                     parent's log
//
// The moving keys pause from 4 to 6. No step is ever undone, each may be repeated, and the leader remembers nothing that the two logs and
// the descriptor do not tell its successor. From 3 on, `nextStep` chooses the step.
// Source: the chunk migration of MongoDB (clone, catch up, critical section), with the list of changes kept in the replicated state.
import type { Span } from '@synod/messages';
import { publishSplit, type SpanPlacement } from '@synod/metadata';
import { type Cancel, type PointSnapshot, withMaintenanceSnapshot } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { ShardHost } from '../../leader/shard-host';
import { encodeCommand } from '../../state/commands';
import { reachesInto } from '../../state/splits/ownership';
import { decodeSpanRow, type Progress, type SpanRow, type Split } from '../../state/splits/span-row';
import type { Inheritance, SplitStep } from '../../state/splits/split-steps';
import type { BackgroundTask } from '../background-task';
import type { ConsistencyChecks } from '../consistency/consistency-checks';
import type { TaskNode } from '../replicas/shard-replicas';
import { type LedShard, LedShards } from './led-shard';
import { MovingRows } from './moving-rows';
import { type ChildView, type NextStep, nextStep } from './next-step';
import { changedRows, copiedRows, leftoverRows } from './parent-rows';

/** Longest time for which new transactions are held back, so that those with locks in the moving span can end. */
const CLOSED_MAX = { us: 500_000, roundTrips: 10 };
/** Number of splits that a node begins side by side. */
const RUNNING_MAX = 2;

/** Task that carries out the splits of the shards that this node leads. */
export class Splitter implements BackgroundTask {
  private readonly runs: LedShards;
  private isWaiting = false;
  private cancelWatch: Cancel | undefined;

  constructor(
    private readonly node: TaskNode,
    private readonly digests: ConsistencyChecks,
  ) {
    this.runs = new LedShards(node);
  }

  start(): void {
    const { routing, replicas } = this.node;
    const isOwn = (child: ShardId): boolean => replicas.leads(routing.store.spanOf(child)?.parent ?? -1);
    this.cancelWatch = routing.store.onChange(({ shards, hasSpans }) => {
      if (hasSpans && (shards?.some(isOwn) ?? true)) this.tick();
    });
  }

  tick(): void {
    this.isWaiting = false;
    if (this.node.routing.map.descriptors.length < 2) return;
    for (const { host } of this.node.replicas.activeLeaders()) this.advance(host);
  }

  hasWork(): boolean {
    return this.isWaiting;
  }

  needs(shard: ShardId): boolean {
    const { routing, replicas } = this.node;
    return (replicas.hosts.get(shard)?.stateMachine.ownership.split ?? routing.map.pendingChildOf(shard)) !== undefined;
  }

  /** The keys of a committed split wait for the new leader. */
  leadershipChanged(shard: ShardId): void {
    const host = this.node.replicas.hosts.get(shard);
    if (host !== undefined) this.advance(host);
  }

  stop(): void {
    this.runs.isStopped = true;
    this.cancelWatch?.();
  }

  private advance(host: ShardHost): void {
    const { map } = this.node.routing;
    const { split } = host.stateMachine.ownership;
    const child = split === undefined ? map.pendingChildOf(host.parts.shard) : map.descriptorOf(split.child);
    if (child === undefined || !host.serves) return;
    this.isWaiting = true;
    if (split !== undefined || this.runs.running.size < RUNNING_MAX)
      void this.runs.run(host, (led) => this.split(led, child));
  }

  /** Takes steps until the split has ended or must wait for a later tick. */
  private async split(led: LedShard, child: SpanPlacement): Promise<void> {
    const { stateMachine: state, leadership, parts } = led.host;
    if (state.ownership.split === undefined) await this.begin(led, child);
    let answer: ChildView | undefined;
    while (state.ownership.split?.child === child.shard) {
      const { split } = state.ownership;
      const step = this.next(led, split, answer);
      switch (step.kind) {
        case 'ask-child':
          answer = { row: await send(led, child.shard) };
          break;
        case 'copy':
          answer = { row: await this.copy(led, split, step.from) };
          break;
        case 'send-changes': {
          const row = await send(led, child.shard, changedRows(led.host, split, step.from));
          answer = { row, changesAsOf: split.journalCount };
          break;
        }
        case 'commit':
          if (!(await this.commit(led, split))) return;
          break;
        case 'publish':
          parts.ports.probes.sometimes('split-handed-over');
          await publishSplit(this.node.options.coordination, child);
          parts.ports.probes.sometimes('split-published');
          parts.ports.log.info('a shard has split', { shard: parts.shard, child: child.shard });
          return this.purge(led, child.shard);
        case 'purge':
          return this.purge(led, child.shard);
        case 'confirm-leadership':
          return leadership.barrier();
        case 'wait':
          return parts.ports.log.debug('a split was interrupted', { shard: parts.shard, reason: step.reason });
      }
    }
  }

  private next(led: LedShard, split: Split, child: ChildView | undefined): NextStep {
    led.check();
    const isDisputed = led.host.stateMachine.dispute !== undefined;
    return nextStep({ split, isDisputed, isChildFull: this.node.routing.fullNodeOf(split.child) !== undefined }, child);
  }

  private async begin(led: LedShard, { shard: child, start, end }: SpanPlacement): Promise<void> {
    const { parts, stateMachine: state } = led.host;
    const { map, store } = this.node.routing;
    // Old rows: the child would not know the layout of store versions 1 to 3, which ends at the cutover.
    if (store.settings.paused || state.keepsDuplicates || state.ownership.owner?.children.includes(child) === true)
      return;
    // All replicas of the child get the rows of this one replica, so no later comparison could find a wrong row.
    const areEqual = await withMaintenanceSnapshot(state.rows.store, state.rows.keys.whole, (snapshot) => {
      const moving = movingRows(led, snapshot, { start, end });
      return this.digests.findsEqual(parts.shard, (row) => moving.seek(row));
    });
    if (!areEqual) return;
    const kept = { start: (map.spanOf(parts.shard) as Span).start, end: start };
    await log(led, { kind: 'begin', child, kept, given: { start, end } });
    parts.ports.log.info('a split has begun', { shard: parts.shard, child });
  }

  /**
   * Sends the rest of the span's rows, as they are now. The journal names all later changes. A copy that saw them too would chase growing
   * keys, and send them twice.
   */
  private copy(led: LedShard, split: Split, from: Progress): Promise<SpanRow> {
    const { store, keys } = led.host.stateMachine.rows;
    const { shard, ports } = led.host.parts;
    return withMaintenanceSnapshot(store, keys.whole, async (snapshot) => {
      const moment = { snapshot, split, moving: movingRows(led, snapshot, split.span) };
      for (let progress = from; ;) {
        const copied = await copiedRows(led.host, moment, progress, led.nextScale());
        const row = copied.rows.length === 0 ? copied.next : await send(led, split.child, copied);
        await led.rest();
        const step = this.next(led, split, { row });
        if (step.kind === 'send-changes') ports.log.info('a split has copied its rows', { shard, child: split.child });
        if (step.kind !== 'copy') return row;
        progress = step.from;
      }
    });
  }

  /** Gives the span up. Returns false if transactions have kept it locked. */
  private async commit(led: LedShard, { child, span }: Split): Promise<boolean> {
    const { gate, stateMachine: state, parts } = led.host;
    const { clock, probes } = parts.ports;
    const giveUpUs = clock.monotonicUs() + Math.max(CLOSED_MAX.us, CLOSED_MAX.roundTrips * parts.roundTripUs());
    const isCommitted = (): boolean => state.ownership.split?.phase === 'committed';
    await gate.whileClosed(span, async () => {
      while (!isCommitted() && clock.monotonicUs() < giveUpUs) {
        const holder = [...state.locks.all()].find((held) => reachesInto(span, held));
        if (holder !== undefined) probes.sometimes('split-met-lock');
        await (holder === undefined ? log(led, { kind: 'commit', child }) : gate.waits.wait(holder.lock));
      }
    });
    return isCommitted();
  }

  private async purge(led: LedShard, child: ShardId): Promise<void> {
    // The first step ends the journal, which would otherwise grow behind the scan.
    await log(led, { kind: 'purge', child, rows: [] });
    for (let start: Buffer | undefined = Buffer.alloc(0); start !== undefined; await led.rest()) {
      const { rows, next } = await leftoverRows(led.host, start);
      if (rows.length > 0) await log(led, { kind: 'purge', child, rows: rows.map(({ key }) => key) });
      start = next;
    }
    await log(led, { kind: 'end', child });
  }
}

function movingRows(led: LedShard, snapshot: PointSnapshot, span: Span): MovingRows {
  return new MovingRows(snapshot, led.host.stateMachine.rows.keys, span, () => led.rest());
}

async function log(led: LedShard, step: SplitStep): Promise<void> {
  led.check();
  await led.host.leadership.propose({ kind: 'split', step });
  led.host.parts.ports.probes.sometimes(`split-logged-${step.kind}`);
}

/** Sends rows to the child, or none. Returns the child's state. */
async function send(led: LedShard, shard: ShardId, step?: Inheritance): Promise<SpanRow> {
  led.check();
  const { router, ports } = led.host.parts;
  const command = step === undefined ? Buffer.alloc(0) : encodeCommand({ kind: 'split', step });
  const answer = await router.send({ kind: 'inherit', shard, command });
  if (step !== undefined) ports.probes.sometimes('split-sent-rows');
  return decodeSpanRow(answer.spanRow);
}
