import { type Group, type NodeId, type ProposeResult, VALUE_BYTES_MAX } from '@synod/groups';
import { type Clock, mayResend, type Random, SynodError, type Timers, type Traced, type Tracer } from '@synod/runtime';
import { failure } from '../commands/failure';
import type { LeaderOperations } from '../leader/leader-operations';
import { isDisplaced, isRelease, LinkBroken, type LeaderLink } from './leader-link';
import type { LeaderRequest, LeaderResponse } from '../leader/leader-requests';
import type { Command } from '../state/command';
import { decodeCommand } from '../state/command-codec';
import { EtcdError } from '../state/errors';
import type { OperationRequest } from '../state/requests';
import type { ApplyResult } from '../state/results';

/** Returns the time limit for a request: 5 s plus two election timeouts, as in etcd. This includes the time to find a leader. */
export function requestTimeoutUs(electionTimeoutUs: number): number {
  return 5_000_000 + 2 * electionTimeoutUs;
}

/** Time limit of a command of the leader's own tasks, as a multiple of that of a request. */
const PATIENCE = 4;
const RETRY_MIN_US = 10_000;
const RETRY_SPREAD_US = 20_000;
/**
 * Interval at which a pending request checks whether the leader has changed. After a change, the request waits one more interval for the
 * old leader's response.
 */
const LOOK_US = 200_000;
/** Number of those intervals after which a pending request has the link to the leader checked. */
const SUSPECT_LOOKS = 5;

type ResponseTo<R extends LeaderRequest> = Extract<
  LeaderResponse,
  {
    readonly kind: {
      propose: 'applied';
      'propose-all': 'applied-all';
      barrier: 'barrier';
      'keep-alive': 'kept-alive';
      'time-to-live': 'lease-state';
      'change-members': 'members-changed';
      'report-state': 'state-reported';
    }[R['kind']];
  }
>;

/** Receiver of one command's outcome. The methods must not throw. */
export interface Waiter {
  resolve(result: ApplyResult): void;
  reject(error: unknown): void;
}

/** Command that waits to be proposed. All commands from one event-loop turn are proposed as one batch. */
interface Gathered extends Traced {
  readonly command: Buffer;
  readonly waiter: Waiter;
}

/**
 * Sends requests to the current leader, which may be this member itself. Repeats a failed request only if the request had no effect or is
 * harmless to execute twice.
 */
export class LeaderAccess {
  /** Command counters: currently pending, and failed since startup. */
  readonly counts = { pending: 0, failed: 0 };
  private gathered: Gathered[] = [];

  constructor(
    private readonly ports: {
      readonly clock: Clock;
      readonly timers: Timers;
      readonly random: Random;
      readonly tracer?: Tracer | undefined;
    },
    private readonly self: NodeId,
    private readonly group: Group<ApplyResult>,
    private readonly leaderOperations: LeaderOperations,
    private readonly link: LeaderLink,
    private readonly timeoutUs: number,
  ) {}

  /**
   * Sends a request to the leader.
   * @throws {EtcdError} if the request failed or timed out
   */
  async ask<R extends LeaderRequest>(request: R): Promise<ResponseTo<R>> {
    const { clock, random } = this.ports;
    const deadlineUs = clock.monotonicUs() + this.timeoutUs;
    for (;;) {
      const leftUs = deadlineUs - clock.monotonicUs();
      if (leftUs <= 0) throw new EtcdError('timed-out');
      try {
        return (await this.attempt(request, leftUs)) as ResponseTo<R>;
      } catch (error) {
        if (!(error instanceof SynodError)) throw error;
        const again = mayResend(error, { idempotent: isIdempotent(request) }) || isDisplaced(request, error);
        if (!again) throw asEtcdError(error);
      }
      await this.pause(RETRY_MIN_US + random.below(RETRY_SPREAD_US));
    }
  }

  /**
   * Proposes a command, and waits for its result. Commands of the same event-loop turn share one proposal and one time limit.
   * @throws {EtcdError} if the command was not proposed, or if its outcome is unknown
   */
  propose(command: Buffer): Promise<ApplyResult> {
    return new Promise((resolve, reject) => this.submit(command, { resolve, reject }));
  }

  /** Proposes a command of the oracle or the planner. On slow disks, it would otherwise time out and be repeated without end. */
  proposePatiently(command: Buffer): Promise<ApplyResult> {
    this.counts.pending++;
    return new Promise((resolve, reject) => {
      const gathered = { command, waiter: { resolve, reject }, span: this.ports.tracer?.active() };
      void this.proposeTogether([gathered], PATIENCE * this.timeoutUs);
    });
  }

  /** Proposes a command like `propose`, but reports the outcome to `waiter`. */
  submit(command: Buffer, waiter: Waiter): void {
    if (this.gathered.length === 0) queueMicrotask(() => this.proposeGathered());
    this.gathered.push({ command, waiter, span: this.ports.tracer?.active() });
    this.counts.pending++;
  }

  private proposeGathered(): void {
    const { gathered } = this;
    this.gathered = [];
    let first = 0;
    let bytes = 0;
    for (let index = 0; index < gathered.length; index++) {
      const { length } = (gathered[index] as Gathered).command;
      if (bytes > 0 && bytes + length > VALUE_BYTES_MAX) {
        void this.proposeTogether(gathered.slice(first, index));
        first = index;
        bytes = 0;
      }
      bytes += length;
    }
    void this.proposeTogether(first === 0 ? gathered : gathered.slice(first));
  }

  private async proposeTogether(gathered: readonly Gathered[], timeoutUs = this.timeoutUs): Promise<void> {
    let proposed: ProposeResult<readonly ApplyResult[]>;
    try {
      proposed = await this.within(
        timeoutUs,
        this.leaderOperations.propose(
          gathered.map(({ command }) => command),
          gathered,
        ),
      );
      if (proposed.kind === 'unknown') throw asEtcdError(failure(proposed));
    } catch (error) {
      for (const each of gathered) this.fail(each, error);
      return;
    }
    // If this member does not lead, or has no room now, send the commands to the leader, or try again later.
    if (proposed.kind === 'applied') this.succeedAll(gathered, proposed.result);
    else this.forward(gathered);
  }

  /** Sends the commands that return no values to the leader as one request, and every other command by itself. */
  private forward(gathered: readonly Gathered[]): void {
    const { leader = this.self } = this.group.status();
    const mayShare = gathered.length > 1 && leader !== this.self;
    const shared: Gathered[] = [];
    for (const each of gathered) {
      if (mayShare && each.span === undefined && hasSmallResult(decodeCommand(each.command).command)) {
        shared.push(each);
        continue;
      }
      // The log keeps the order of the commands.
      if (shared.length > 0) void this.forwardTogether(shared.splice(0));
      this.forwardAlone(each);
    }
    if (shared.length > 0) void this.forwardTogether(shared);
  }

  private async forwardTogether(gathered: readonly Gathered[]): Promise<void> {
    try {
      const { results } = await this.ask({ kind: 'propose-all', commands: gathered.map(({ command }) => command) });
      this.succeedAll(gathered, results);
    } catch (error) {
      const wasFull = error instanceof EtcdError && error.code === 'too-many-requests';
      for (const each of gathered) {
        if (wasFull && isRelease(each.command)) this.forwardAlone(each);
        else this.fail(each, error);
      }
    }
  }

  private forwardAlone(each: Gathered): void {
    void (this.ports.tracer?.within(each.span, this.proposeAlone.bind(this, each)) ?? this.proposeAlone(each));
  }

  private succeedAll(gathered: readonly Gathered[], results: readonly ApplyResult[]): void {
    for (let index = 0; index < gathered.length; index++)
      this.succeed(gathered[index] as Gathered, results[index] as ApplyResult);
  }

  private async proposeAlone(gathered: Gathered): Promise<void> {
    try {
      this.succeed(gathered, (await this.ask({ kind: 'propose', command: gathered.command })).result);
    } catch (error) {
      this.fail(gathered, error);
    }
  }

  private succeed({ waiter }: Gathered, result: ApplyResult): void {
    this.counts.pending--;
    waiter.resolve(result);
  }

  private fail({ waiter }: Gathered, error: unknown): void {
    this.counts.pending--;
    this.counts.failed++;
    waiter.reject(error);
  }

  private attempt(request: LeaderRequest, timeoutUs: number): Promise<LeaderResponse> {
    const { leader } = this.group.status();
    if (leader !== undefined && leader !== this.self)
      return this.whileLeading(leader, this.link.ask(leader, request, timeoutUs));
    return this.within(timeoutUs, this.leaderOperations.answer(request));
  }

  /**
   * Waits for the response to a request that was forwarded to `leader`. Fails with `outcome-unknown` if another member becomes the leader.
   * Keeps waiting during an election, because the same leader often wins again.
   */
  private whileLeading<T>(leader: NodeId, answer: Promise<T>): Promise<T> {
    const { timers } = this.ports;
    return new Promise((resolve, reject) => {
      let wasReplaced = false;
      let looks = 0;
      const look = (): void => {
        if (++looks === SUSPECT_LOOKS) this.link.suspect(leader);
        const isReplaced = (this.group.status().leader ?? leader) !== leader;
        if (!wasReplaced || !isReplaced) cancel = timers.after(LOOK_US, look);
        else reject(new SynodError('outcome-unknown', `${leader} no longer leads and has not answered`));
        wasReplaced = isReplaced;
      };
      let cancel = timers.after(LOOK_US, look);
      answer.finally(() => cancel()).then(resolve, reject);
    });
  }

  /** Rejects with `timed-out` if the answer takes longer than `timeoutUs`. */
  private within<T>(timeoutUs: number, answer: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const cancel = this.ports.timers.after(timeoutUs, () => reject(new EtcdError('timed-out')));
      answer.then(
        (value) => {
          cancel();
          resolve(value);
        },
        (error: Error) => {
          cancel();
          reject(error);
        },
      );
    });
  }

  private pause(us: number): Promise<void> {
    return new Promise((resolve) => this.ports.timers.after(us, resolve));
  }
}

/** Reports whether it is harmless to execute a request twice. */
function isIdempotent({ kind }: LeaderRequest): boolean {
  return kind !== 'propose' && kind !== 'propose-all' && kind !== 'change-members';
}

/** Reports whether a command returns no values. The results of other commands might not fit into one message. */
function hasSmallResult(command: Command | OperationRequest): boolean {
  if (command.kind === 'txn') return command.success.every(hasSmallResult) && command.failure.every(hasSmallResult);
  if (command.kind === 'put' || command.kind === 'delete-range') return !command.previous;
  return command.kind === 'lease-grant' || command.kind === 'lease-revoke';
}

function asEtcdError(error: SynodError): EtcdError {
  if (error instanceof LinkBroken) return new EtcdError('timed-out-connection-lost');
  return new EtcdError(error.kind === 'overloaded' ? 'too-many-requests' : 'timed-out-leader-failed');
}
