import type { Span, Traced, Tracer } from '@synod/runtime';
import type { BarrierResult, GroupId, ProposeResult } from './api';
import type { LoggedRecord } from './node-log';

/**
 * Spans of the groups on one node. A proposal has `paxos.propose` until its command is applied, and below it `wal.sync` for the leader's
 * own vote. Many traces share one log entry and one sync. Each of them gets its own two spans.
 *
 * The Paxos core knows nothing of traces. It passes commands on unchanged, so a command in a vote is the same object as in its proposal.
 */
export class ReplicationSpans {
  /** Spans of the proposals whose vote has not reached the log yet, by command. */
  private readonly unlogged = new Map<Uint8Array, Span>();

  constructor(private readonly tracer: Tracer) {}

  /**
   * Records the spans of commands that were just proposed.
   * @param callers span of each command's caller; by default the active span
   */
  proposed(
    group: GroupId,
    commands: readonly Uint8Array[],
    result: Promise<ProposeResult<unknown>>,
    callers?: readonly Traced[],
  ): void {
    commands.forEach((command, index) => {
      const parent = callers === undefined ? this.tracer.active() : callers[index]?.span;
      const span = parent?.child('paxos.propose', { 'synod.group': group, 'synod.bytes': command.length });
      if (span === undefined) return;
      this.unlogged.set(command, span);
      void result.then((outcome) => {
        this.unlogged.delete(command);
        if (outcome.kind === 'applied') span.end(undefined, { 'synod.instance': outcome.instance });
        else span.end(outcome.kind);
      });
    });
  }

  /** Records the span of a read that waits until the leadership is confirmed. */
  awaitsBarrier(group: GroupId, result: Promise<BarrierResult>): void {
    const span = this.tracer.active()?.child('paxos.read-barrier', { 'synod.group': group });
    if (span !== undefined) void result.then(({ kind }) => span.end(kind === 'ready' ? undefined : kind));
  }

  /** Records the spans of an append to the log. They include the wait for the sync that is already running. */
  appended(records: readonly LoggedRecord[], durable: Promise<void>): void {
    if (this.unlogged.size === 0) return;
    for (const { record } of records) {
      if (record.kind !== 'voted') continue;
      for (const command of record.value) {
        const span = this.unlogged.get(command)?.child('wal.sync', { 'synod.records': records.length });
        if (span === undefined) continue;
        this.unlogged.delete(command);
        durable.then(
          () => span.end(),
          () => span.end('outcome-unknown'),
        );
      }
    }
  }
}
