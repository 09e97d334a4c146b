import { Backoff } from './backoff';
import { abortError, type Call, pause, waitFor } from '../call';
import type { TokenSource } from '../network/caller';
import type { Clock, Timers } from '../time/clock';
import { SynodError } from '../errors';
import { Probation } from '../time/probation';
import { RetryBudget } from '../overload/retry-budget';
import type { Random } from '../random/random';
import { mayResend } from './retry';

/** Logical destination of a request, such as a shard, the masters or the consensus members. Several nodes may serve it. */
export interface Target {
  /** Name of the destination in error messages, such as `shard 17`. */
  readonly name: string;
  /** Returns the known addresses in the order in which to try them. */
  candidates(): readonly string[];
  /** Whether requests go to `leader` first. If false, they follow the order of the candidates. */
  readonly led: boolean;
  /** Address of the node that answered last, or that another node named as the leader. `Failover` maintains it. */
  leader: string | undefined;
  /** Reports whether a node should be asked last. Only for requests that any candidate can answer. */
  avoids?: ((address: string) => boolean) | undefined;
}

/**
 * Effect of a request, which decides what happens after a lost answer. A `read` is sent again, and never ends as `outcome-unknown`. An
 * `idempotent` write is sent again. A write that must run only `once` ends as `outcome-unknown`.
 */
export type Effect = 'read' | 'idempotent' | 'once';

/** Progress of a request that carries several calls, each of which may end before the request does. */
export interface Delivery {
  /** Whether a copy of the request may have taken effect, or still may. `Failover` maintains it. */
  inDoubt: boolean;
  /** Whether an earlier try may have taken effect. `Failover` maintains it. */
  hasLostCopy?: boolean;
  /** Error of the latest try, apart from a redirect to the node that has just failed. `Failover` maintains it. */
  failure: SynodError | undefined;
  /** Sentence about what the request waits for, if that is known. It outranks `failure` in the error of a call that runs out of time. */
  obstacle?: string | undefined;
  /** Reports whether the request should still be sent. Called before each try. */
  isWanted(): boolean;
}

export interface FailoverRules {
  readonly effect: Effect;
  /** Time limit for the answer of one node. The limit doubles after each round in which a node has exceeded it. */
  readonly tryTimeoutUs: number;
  readonly delivery?: Delivery | undefined;
  /** Whether retries need no token of the `RetryBudget`, because a lease depends on them. */
  readonly isUrgent?: boolean;
}

export interface FailoverPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly tokens?: TokenSource | undefined;
  readonly reach?: Reach | undefined;
}

/** Record of the nodes that one client has reached, for errors that say what to try. */
export interface Reach {
  answered(address: string): void;
  /** Records the error of a try, and returns the error to report for it. */
  failed(address: string, error: SynodError): SynodError;
}

/** Time for which a node that is down gets no request while others are up. Matches the TTL of node registrations. */
const AVOID_US = 10_000_000;
/** Time for which a node that has fallen silent comes after those that have not. */
const SILENCE_MEMORY_US = 600_000_000;
/** Time for which leader hints that point to a node that is down are ignored, because they may be stale. */
const DOUBT_US = 2_000_000;
/** Margin within which a failure counts as caused by the deadline. Timers of gRPC may fire a little early. */
const CUT_SHORT_US = 2_000;
/** Longest time before the deadline in which a refused write is not tried again. */
const NEEDED_US_MAX = 50_000;
/** Maximum number of token renewals for one request. */
const LOGINS_MAX = 3;

/**
 * Tries one node after another until a node answers, starting with the leader. Pauses after all nodes have failed, and starts over. Every
 * client of shards, coordinators, the oracle, masters and consensus members uses this loop.
 */
export class Failover {
  /** Time at which each node was last found down. */
  private readonly down = new Map<string, number>();
  /** Memory of the nodes that were down or silent, even briefly. They are asked last, for a time that grows with each relapse. */
  private readonly unsteady = new Map<string, Probation>();
  /** Time at which each node last fell silent. */
  private readonly silent = new Map<string, number>();
  /** Budget of each node at which a request was retried. */
  private readonly budgets = new Map<string, RetryBudget>();
  private readonly closing = new AbortController();
  private readonly ports: FailoverPorts & { readonly closed: AbortSignal };

  /** @param doubted called when a request passes over its probable leader, because that node was down a moment ago */
  constructor(
    { clock, timers, random, tokens, reach }: FailoverPorts,
    private readonly doubted?: (address: string) => void,
  ) {
    this.ports = { clock, timers, random, tokens, reach, closed: this.closing.signal };
  }

  /** Signal that aborts in `close`. Its reason is an `unavailable` error. */
  get closed(): AbortSignal {
    return this.ports.closed;
  }

  /**
   * Returns the first answer. Invariant `ended-calls-send-nothing`: no try starts after the deadline, an abort or `close`.
   * @param ask sends the request to one node, and fails when `timeoutUs` has passed or the call's signal aborts
   * @throws the reason of the call's signal; {SynodError} `outcome-unknown` if a write may have taken effect; `unavailable` or `overloaded`
   * if no node answered in time; otherwise the error that a node returned
   */
  async run<T>(
    target: Target,
    call: Call,
    { effect, tryTimeoutUs, delivery, isUrgent }: FailoverRules,
    ask: (address: string, timeoutUs: number) => Promise<T>,
  ): Promise<T> {
    const { clock, tokens, reach, closed } = this.ports;
    const backoff = new Backoff(this.ports);
    const tried: string[] = [];
    /** Whether the call has paused. Until then, it only looks for the leader. */
    let isRetry = false;
    /** Error of a try that may have taken effect. A later rejection applies to a later copy only, so this error outranks it. */
    let lost: SynodError | undefined;
    let last: SynodError | undefined;
    /** Latest error of each node that could not serve the request. */
    let outages: Map<string, SynodError> | undefined;
    let logins = 0;
    let wasSlow = false;
    /** Time that the next try is expected to need. */
    let neededUs = 0;
    for (;;) {
      if (call.signal?.aborted === true) throw abortError(call.signal, { inDoubt: lost !== undefined });
      if (closed.aborted) throw lost ?? (closed.reason as Error);
      const startUs = clock.monotonicUs();
      if (startUs >= call.deadlineUs || delivery?.isWanted() === false)
        throw lost ?? gaveUp(target, call, last ?? notSent(target));
      // A write that the deadline cuts short would turn a definite no into an unknown outcome.
      if (effect !== 'read' && lost === undefined && call.deadlineUs - startUs < neededUs) {
        await pause(this.ports, call, neededUs);
        continue;
      }
      const address = this.choose(target, tried);
      if (address === undefined) {
        await backoff.pause(call);
        tried.length = 0;
        isRetry = true;
        if (wasSlow) tryTimeoutUs *= 2;
        wasSlow = false;
        continue;
      }
      tried.push(address);
      if (isRetry && isUrgent !== true && !this.budgetOf(address).take()) continue;
      const token = tokens?.token;
      try {
        if (delivery !== undefined) delivery.inDoubt = effect !== 'read';
        const answer = await ask(address, Math.min(tryTimeoutUs, call.deadlineUs - startUs));
        if (target.led) target.leader = address;
        this.budgets.get(address)?.answered(isRetry ? 'retry' : 'first');
        reach?.answered(address);
        return answer;
      } catch (thrown) {
        if (!(thrown instanceof SynodError)) throw thrown;
        const error = isAborted(call) || closed.aborted ? thrown : (reach?.failed(address, thrown) ?? thrown);
        if (error.kind === 'outcome-unknown' && effect !== 'read') lost = error;
        if (error.kind === 'unavailable' || error.kind === 'outcome-unknown')
          (outages ??= new Map()).set(address, error);
        else outages?.delete(address);
        // A redirect says less about the cause than the error of the leader that it names.
        const cause = (error.kind === 'not-leader' && this.causeOfRedirect(error, outages)) || error;
        if (delivery !== undefined) {
          delivery.inDoubt = lost !== undefined;
          if (delivery.inDoubt) delivery.hasLostCopy = true;
          delivery.failure = cause;
        }
        // A shard looks for an earlier copy before it refuses a key, and never gets the key back. So no copy has run, and none will.
        if (error.kind === 'wrong-shard') throw error;
        if (isAborted(call)) continue;
        // A try that the deadline has cut short says less about the cause than the try before.
        if (last === undefined || clock.monotonicUs() < call.deadlineUs - CUT_SHORT_US) last = cause;
        neededUs = Math.min(NEEDED_US_MAX, CUT_SHORT_US + 2 * (clock.monotonicUs() - startUs));
        wasSlow ||= clock.monotonicUs() - startUs >= tryTimeoutUs / 2;
        learnLeader(target, address, error);
        if (error.kind === 'unauthenticated' && logins++ < LOGINS_MAX && (await this.logIn(token, call, lost)))
          tried.pop();
        else if (error.kind === 'overloaded') {
          await backoff.pause(call, error);
          isRetry = true;
          // The other nodes would only name the same leader.
          if (target.leader === address) tried.pop();
        } else if (!mayResend(error, { idempotent: effect !== 'once' })) throw lost ?? error;
      }
    }
  }

  /** Records that a node's connection has broken or fallen silent. */
  markDown(address: string): void {
    this.down.set(address, this.ports.clock.monotonicUs());
    this.markUnsteady(address);
  }

  /** Records that a node has been silent for a while, although it may have answered in the end. */
  markSilent(address: string): void {
    this.silent.set(address, this.ports.clock.monotonicUs());
    this.markUnsteady(address);
  }

  private markUnsteady(address: string): void {
    this.unsteady
      .getOrInsertComputed(address, () => new Probation(AVOID_US))
      .recordFault(this.ports.clock.monotonicUs());
  }

  markUp(address: string): void {
    this.down.delete(address);
  }

  /** Ends all pauses and retries. The owner of the connections ends the tries that are in progress. */
  close(): void {
    this.closing.abort(new SynodError('unavailable', 'the client is closed'));
  }

  /** Returns the error of the leader that a redirect names; undefined if that leader has not failed lately. */
  private causeOfRedirect(
    { message, details }: SynodError,
    outages: ReadonlyMap<string, SynodError> | undefined,
  ): SynodError | undefined {
    const { hint = '' } = details;
    const known = outages?.get(hint);
    if (known !== undefined || this.downForUs(hint) > DOUBT_US) return known;
    return new SynodError('not-leader', `${message}, but ${hint} does not answer this caller`, details);
  }

  private budgetOf(address: string): RetryBudget {
    const budget = this.budgets.get(address) ?? new RetryBudget(this.ports.clock);
    this.budgets.set(address, budget);
    return budget;
  }

  /** Logs in again after a node has rejected a token. Reports whether the loop should go on. */
  private async logIn(rejected: string | undefined, call: Call, lost: SynodError | undefined): Promise<boolean> {
    const { tokens } = this.ports;
    try {
      return (
        tokens !== undefined && (await waitFor(this.ports, call, tokens.renewToken(rejected), 'a login')) !== rejected
      );
    } catch (failure) {
      if (isAborted(call)) return true;
      if (!(failure instanceof SynodError)) throw failure;
      // An outage of the coordination service must not look like a wrong password.
      if (failure.kind === 'unavailable' || failure.kind === 'overloaded') throw lost ?? failure;
      return false;
    }
  }

  /** Returns the address to try next; undefined if every usable node was tried in this round. */
  private choose(target: Target, tried: readonly string[]): string | undefined {
    const { leader } = target;
    if (leader !== undefined && !tried.includes(leader) && target.avoids?.(leader) !== true) {
      if (this.downForUs(leader) > DOUBT_US) return leader;
      this.doubted?.(leader);
    }
    const candidates = target.candidates();
    const usable = candidates.filter((address) => this.downForUs(address) > AVOID_US);
    let secondChoice: string | undefined;
    let lastResort: string | undefined;
    for (const address of usable.length > 0 ? usable : candidates) {
      if (tried.includes(address)) continue;
      if (this.isAvoided(target, address)) lastResort ??= address;
      else if (this.wasSilent(target, address)) secondChoice ??= address;
      else return address;
    }
    return secondChoice ?? lastResort;
  }

  /** A probation without calls proves no health. The first call afterwards would be the test, and a commit cannot be sent again. */
  private wasSilent(target: Target, address: string): boolean {
    const sinceUs = target.led ? undefined : this.silent.get(address);
    return sinceUs !== undefined && this.ports.clock.monotonicUs() - sinceUs < SILENCE_MEMORY_US;
  }

  private isAvoided(target: Target, address: string): boolean {
    if (target.avoids?.(address) === true) return true;
    // A target with a leader stays with the node that has answered, and so needs no memory.
    return !target.led && this.unsteady.get(address)?.isRunning(this.ports.clock.monotonicUs()) === true;
  }

  /** Returns the time since a node was last found down; infinity if the node is not known to be down. */
  private downForUs(address: string): number {
    const sinceUs = this.down.get(address);
    return sinceUs === undefined ? Infinity : this.ports.clock.monotonicUs() - sinceUs;
  }
}

function notSent(target: Target): SynodError {
  const hasNodes = target.candidates().length > 0;
  return new SynodError(
    'unavailable',
    hasNodes ? 'the time was over before the request was sent' : 'no node of it is known',
  );
}

function isAborted({ signal }: Call): boolean {
  return signal?.aborted === true;
}

function learnLeader(target: Target, address: string, { kind, details }: SynodError): void {
  if (!target.led) return;
  if (kind === 'not-leader') target.leader = details.hint;
  else if ((kind === 'unavailable' || kind === 'outcome-unknown') && target.leader === address)
    target.leader = undefined;
}

/** Returns the error of a request that had no effect until the end of its call. */
export function gaveUp(
  { name }: Pick<Target, 'name'>,
  { timeoutUs }: Call,
  last: SynodError | undefined,
  cause = last?.message,
): SynodError {
  const reason = last?.details.reason;
  const why = cause === undefined ? '' : `: ${cause}`;
  const kind = last?.kind === 'overloaded' ? 'overloaded' : 'unavailable';
  return new SynodError(kind, `${name} did not answer in ${Math.ceil(timeoutUs / 1_000)} ms${why}`, {
    cause: last,
    ...(reason && { reason }),
  });
}
