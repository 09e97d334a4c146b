import type { Span, Traced, Tracer } from '@synod/runtime';
import type { BarrierResult, GroupId, ProposeResult } from './api';
import type { LoggedRecord } from './disk/node-log';

/**
 * Records tracing spans for the Paxos groups on one node. Each proposal gets a `paxos.propose` span, which ends when its command is
 * applied. A child span, `wal.sync`, covers writing the leader's own vote to disk. Each trace gets its own two spans, even if many traces
 * share one log entry and one sync.
 *
 * The Paxos core has no tracing. It passes command objects on unchanged, so this class matches votes to proposals by object identity.
 */
export class ReplicationSpans {
  /** Spans of proposed commands, keyed by command. An entry is removed when the leader's vote for the command is appended to the log. */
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

  /** Records a span for a read barrier: the time that a read waits for confirmation of leadership. */
  awaitsBarrier(group: GroupId, result: Promise<BarrierResult>): void {
    const span = this.tracer.active()?.child('paxos.read-barrier', { 'synod.group': group });
    if (span !== undefined) void result.then(({ kind }) => span.end(kind === 'ready' ? undefined : kind));
  }

  /**
   * Records `wal.sync` spans for an append to the write-ahead log. Each span includes any time spent waiting for an earlier sync to finish.
   */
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
