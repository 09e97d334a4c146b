import type { Span, SpanAttributes, Tracer } from '@synod/runtime';
import type { CoordinatorInput, Reply, ShardId, TxnAttempt } from '@synod/two-phase-commit';

/** Span of one traced commit, from its first prepare to its last resolve. The requests to the shards are its children. */
export class CommitSpan {
  /** First event that has ruled out a commit. The reasons of the core stay out of spans, because they name keys. */
  private obstacle: SpanAttributes | undefined;

  private constructor(
    private readonly tracer: Tracer,
    private readonly span: Span,
  ) {}

  /** Returns undefined if the running call is not traced. */
  static begin(
    tracer: Tracer | undefined,
    { txn, attempt }: TxnAttempt,
    shards: readonly ShardId[],
  ): CommitSpan | undefined {
    const span = tracer?.active()?.child('2pc.commit', {
      'synod.participants': [...new Set([...shards, txn.anchor])].sort((a, b) => a - b).join(),
      'synod.anchor': txn.anchor,
      'synod.attempt': attempt,
    });
    return tracer && span && new CommitSpan(tracer, span);
  }

  /**
   * Calls `step` with this span as the active one, also from a timer or after the client has its answer.
   * @param isVoting whether the coordinator still counts votes
   */
  feed(input: CoordinatorInput, isVoting: boolean, step: () => void): void {
    if (isVoting) this.obstacle ??= obstacleIn(input);
    this.tracer.within(this.span, step);
  }

  /** Records a shard's error that amounts to a no vote. */
  rejectedBy(shard: ShardId): void {
    this.obstacle ??= { 'synod.cause': 'no', 'synod.shard': shard };
  }

  decided(reply: Reply): void {
    this.span.child('2pc.decision', this.decisionIn(reply)).end();
  }

  end(failure?: string): void {
    this.span.end(failure);
  }

  private decisionIn(reply: Reply): SpanAttributes {
    if (reply.kind === 'unknown') return { 'synod.decision': 'unknown' };
    if (reply.outcome.state === 'aborted') return { 'synod.decision': 'abort', ...this.obstacle };
    return { 'synod.decision': 'commit', 'synod.timestamp': String(reply.outcome.commitTs) };
  }
}

function obstacleIn(input: CoordinatorInput): SpanAttributes | undefined {
  if (input.kind === 'timeout') return { 'synod.cause': 'timeout' };
  if (input.kind !== 'voted' || input.vote.kind === 'yes' || input.vote.kind === 'decided') return undefined;
  return { 'synod.cause': input.vote.kind, 'synod.shard': input.shard };
}
