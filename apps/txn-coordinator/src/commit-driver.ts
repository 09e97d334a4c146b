import { unreachable } from '@synod/invariant';
import type { AnswerTo, Footprint, RequestOf } from '@synod/messages';
import type { ShardRouter } from '@synod/routing';
import {
  callWithin,
  type Cancel,
  type Clock,
  type ErrorKind,
  type Patience,
  type Probes,
  SynodError,
  type Timers,
  type Tracer,
} from '@synod/runtime';
import {
  Coordinator,
  type CoordinatorEffect,
  type CoordinatorInput,
  type Reply,
  type ShardId,
  type TxnAttempt,
  type Vote,
} from '@synod/two-phase-commit';
import { CommitSpan } from './commit-span';
import type { Lockstep } from './lockstep';
import type { CoordinatorOptions } from './options';

export type Shards = Pick<ShardRouter, 'send'>;
type VoteRequest = RequestOf<'prepare' | 'commit-one-phase'>;

const NO_WORK: Footprint = { reads: [], ranges: [], writes: [] };
const REJECTIONS: ReadonlySet<ErrorKind> = new Set(['disputed', 'failed-precondition', 'no-space']);

export interface DriverPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  /** Time limit for the votes, which all commits of a coordinator share. */
  readonly patience: Patience;
  readonly probes: Probes;
  readonly shards: Shards;
  readonly lockstep: Lockstep;
  readonly tracer?: Tracer | undefined;
}

/**
 * Performs the I/O for one commit attempt. Sends requests to the shards and feeds replies and timeouts to the `Coordinator` state machine,
 * which makes all decisions.
 */
export class CommitDriver {
  /**
   * Promise of the reply to the client: the transaction's outcome, or `unknown` after a timeout. The promise may resolve before all shards
   * have applied the decision.
   */
  readonly answer: Promise<Reply>;
  /** Error of a shard that has rejected the attempt for a disputed key, an impossible increment or lack of space. Another attempt would fail too. */
  rejection: SynodError | undefined;
  /** Key that caused the first no vote. */
  conflictKey: Buffer | undefined;
  private readonly core: Coordinator;
  private readonly span: CommitSpan | undefined;
  private resolveAnswer: (reply: Reply) => void = () => undefined;
  private cancels: Cancel[] = [];
  private isTickDue = false;
  private abandoned = false;
  private origin: string | undefined;
  private readonly startUs: number;
  /** Time limits of this commit. They grow together while the shards are slow. */
  private readonly options: CoordinatorOptions;
  /** Shards that were asked for a vote, and have not answered anything since. */
  private readonly silent = new Set<ShardId>();

  /**
   * Creates the driver that commits one transaction attempt.
   * @param finished called when this commit needs no further work
   */
  constructor(
    private readonly ports: DriverPorts,
    private readonly attempt: TxnAttempt,
    private readonly work: ReadonlyMap<ShardId, Footprint>,
    options: CoordinatorOptions,
    private readonly finished: () => void,
  ) {
    const { us: prepareUs, extraUs } = ports.patience;
    this.options =
      extraUs === 0
        ? options
        : { ...options, prepareUs, replyUs: options.replyUs + extraUs, phaseTwoUs: options.phaseTwoUs + extraUs };
    this.startUs = ports.clock.monotonicUs();
    const participants = [...work.keys()];
    this.core = new Coordinator({ txn: attempt.txn, attempt: attempt.attempt, participants }, options.retriesMax);
    this.span = CommitSpan.begin(ports.tracer, attempt, participants);
    this.answer = new Promise((resolve) => (this.resolveAnswer = resolve));
  }

  /** @param origin client to which the shards charge their votes */
  start(origin?: string): void {
    this.origin = origin;
    const { prepareUs, replyUs } = this.options;
    const { timers } = this.ports;
    // The first time limit is for the votes of the shards. The second one is for the answer to the client.
    const endVote = (): void => {
      this.cancels.push(timers.after(Math.max(0, replyUs - prepareUs), () => this.feed({ kind: 'timeout' })));
      if (this.core.phase === 'preparing') this.feed({ kind: 'timeout' });
    };
    this.cancels = [timers.after(Math.min(prepareUs, replyUs), endVote)];
    this.feed({ kind: 'start' });
  }

  /** Stops the commit immediately, as a crash would. */
  abandon(): void {
    this.abandoned = true;
    this.span?.end('unavailable');
    for (const cancel of this.cancels.splice(0)) cancel();
    this.resolveAnswer({ kind: 'unknown', reason: 'the coordinator stopped' });
  }

  private feed(input: CoordinatorInput): void {
    if (this.abandoned) return;
    // Ticks only repeat failed requests, so most commits need none.
    if (input.kind === 'decide-failed' || input.kind === 'resolve-failed') this.tickLater();
    if (this.span === undefined) this.step(input);
    else this.span.feed(input, this.core.phase === 'preparing', this.step.bind(this, input));
  }

  private step(input: CoordinatorInput): void {
    for (const effect of this.core.step(input)) this.perform(effect);
  }

  private perform(effect: CoordinatorEffect): void {
    switch (effect.kind) {
      case 'prepare':
      case 'commit-one-phase':
        void this.askForVote(effect);
        return;
      case 'decide':
        void this.decide(effect);
        return;
      case 'reply':
        this.span?.decided(effect.reply);
        this.resolveAnswer(effect.reply);
        return;
      case 'resolve':
        void this.resolveAt(effect);
        return;
      case 'finished':
        for (const cancel of this.cancels.splice(0)) cancel();
        this.span?.end();
        this.finished();
        return;
      default:
        unreachable(effect);
    }
  }

  private async askForVote(effect: CoordinatorEffect & { kind: 'prepare' | 'commit-one-phase' }): Promise<void> {
    const { shard } = effect;
    const { attempt, work } = this;
    // The anchor shard is asked last, so it holds no locks while another shard votes.
    const otherShards = [...work.keys()].filter((other) => other !== shard && other !== attempt.txn.anchor);
    const alone = otherShards.length === 0;
    const listed = effect.kind === 'commit-one-phase' && !alone && { otherShards };
    const request: VoteRequest = { attempt, alone, ...effect, ...listed, ...(work.get(shard) ?? NO_WORK) };
    this.feed({ kind: 'voted', shard, vote: await this.ports.lockstep.join(this.vote(shard, request)) });
  }

  private async vote(shard: ShardId, request: VoteRequest): Promise<Vote> {
    this.silent.add(shard);
    try {
      const call = callWithin(this.ports.clock, this.options.prepareUs, undefined, this.origin);
      const response = await this.ports.shards.send(request, { call });
      this.answered(shard);
      if (response.kind === 'conflict') this.conflictKey ??= response.key;
      return voteOf(shard, response);
    } catch (error) {
      if (error instanceof SynodError && REJECTIONS.has(error.kind)) {
        this.rejection = error;
        this.span?.rejectedBy(shard);
      }
      return { kind: 'unreachable', reason: reasonOf(error) };
    }
  }

  private async decide({ proposal }: CoordinatorEffect & { kind: 'decide' }): Promise<void> {
    const { txn } = this.attempt;
    this.feed(await this.decision({ kind: 'decide', shard: txn.anchor, txn, proposal }));
  }

  private async decision(request: RequestOf<'decide'>): Promise<CoordinatorInput> {
    try {
      const { record } = await this.ports.shards.send(request, { timeoutUs: this.options.phaseTwoUs });
      this.answered(request.shard);
      if (record.state !== 'none') return { kind: 'decided', record };
      return { kind: 'decide-failed', reason: 'the anchor has decided nothing' };
    } catch (error) {
      this.ports.probes.sometimes('decide-answer-lost');
      return { kind: 'decide-failed', reason: reasonOf(error) };
    }
  }

  private async resolveAt({ shard, outcome }: CoordinatorEffect & { kind: 'resolve' }): Promise<void> {
    const { txn } = this.attempt;
    const sent = this.ports.shards.send(
      { kind: 'resolve', shard, txn, outcome },
      { timeoutUs: this.options.phaseTwoUs },
    );
    const failure = await sent.then(() => undefined, reasonOf);
    if (failure === undefined) this.answered(shard);
    this.feed({ kind: failure === undefined ? 'resolved' : 'resolve-failed', shard });
  }

  /** Records the delay of a vote. If a shard has missed the vote but answers in phase 2, it was only slow. */
  private answered(shard: ShardId): void {
    const { clock, patience } = this.ports;
    if (this.silent.delete(shard))
      patience.recordDelay(Math.min(this.options.prepareUs, clock.monotonicUs() - this.startUs));
  }

  private tickLater(): void {
    if (this.isTickDue || this.core.phase === 'finished') return;
    this.isTickDue = true;
    const tick = (): void => {
      this.isTickDue = false;
      this.feed({ kind: 'tick' });
    };
    this.cancels.push(this.ports.timers.after(this.options.tickUs, tick));
  }
}

function voteOf(shard: ShardId, response: AnswerTo<VoteRequest>): Vote {
  if (response.kind === 'prepared') return { kind: 'yes', prepTs: response.prepTs };
  if (response.kind === 'conflict') return { kind: 'no', reason: response.reason, final: response.final };
  if (response.record.state !== 'none') return { kind: 'decided', record: response.record };
  return { kind: 'unreachable', reason: `shard ${shard} has neither voted nor decided` };
}

/**
 * Returns the message of a `SynodError`.
 * @throws any other error, because it is a bug
 */
function reasonOf(error: unknown): string {
  if (!(error instanceof SynodError)) throw error;
  return error.message;
}
