import { SynodError } from '@synod/runtime';
import { Leader, type LeaderParts } from './leader/leader';
import type { Candidate, Term } from './leadership/term';
import { SealedJournal, type SealingParts } from './owner/sealed-journal';
import { pause, sharedController } from './waiting';

/** Maximum time for which a call waits for a new master to take over as leader. */
const TAKEOVER_US = 2_000_000;

/** Current leader, as seen by a standby master. */
export interface RemoteLeader {
  readonly address: string;
  /** False if this master cannot connect to the leader, and so cannot forward a call. */
  readonly reachable: boolean;
  /** Signal that aborts when this master stops regarding the master at `address` as the leader, or finds it unreachable. */
  readonly ended: AbortSignal;
}

/** Dependencies of a master whose journal lies in the coordination service. */
export interface SharedJournal extends Pick<SealingParts, 'formerSecrets' | 'dropSealedJobs'> {
  /** Resolves when no master of the previous release can return. */
  readonly finalized: Promise<void>;
}

/** MapReduce master. Tracks which master is the leader, and creates a new `Leader` object each time this master is elected. */
export class Master implements Candidate {
  /** The leader, or its address. An error if this master was elected, but cannot read the journal. */
  private known: Leader | string | SynodError | undefined;
  private reachable = true;
  private unchanged = sharedController();

  constructor(
    private readonly parts: LeaderParts & Pick<SealingParts, 'owner'>,
    private readonly shared?: SharedJournal,
  ) {}

  /** `Leader` object that runs all jobs; undefined while this master is not the leader. */
  get leader(): Leader | undefined {
    return this.known instanceof Leader ? this.known : undefined;
  }

  get hasWorkers(): boolean {
    return this.parts.sessions.size > 0;
  }

  /** Returns the reason why a job submitted to this master would not start; undefined if it would start. */
  obstacle(): string | undefined {
    if (this.known === undefined) return 'no master leads';
    // The launcher must not wait for a master that lacks the secret. The rest of the cluster works, and each call names the remedy.
    return this.hasWorkers ? this.leader?.term.writer?.obstacle : 'no worker is connected';
  }

  lead(term: Term, entries: ReadonlyMap<string, string>): void {
    const { log } = this.parts;
    log.info('this master leads', { event: 'elected', epoch: term.epoch });
    this.change(this.leaderOf(term, entries));
    term.ended.addEventListener('abort', () => {
      log.info('this master no longer leads', { event: 'deposed', epoch: term.epoch, error: term.writer?.obstacle });
      this.change(undefined);
    });
  }

  follow(address: string | undefined): void {
    if (address !== this.known) this.change(address);
  }

  leaderBecame(reach: 'reachable' | 'unreachable'): void {
    // The change ends the forwarded calls that wait for a connection.
    if (reach === 'unreachable' && this.reachable) this.change(this.known);
    this.reachable = reach === 'reachable';
  }

  /** Returns the leader, and waits briefly if there is none. @throws {SynodError} `unavailable` */
  async findLeader(signal: AbortSignal): Promise<Leader | RemoteLeader> {
    if (this.known === undefined) await pause(this.parts.timers, TAKEOVER_US, this.unchanged.signal, signal);
    const { known, reachable } = this;
    if (known === undefined)
      throw new SynodError('unavailable', 'no master leads; check that the coordination service has a quorum');
    if (known instanceof SynodError) throw known;
    return known instanceof Leader ? known : { address: known, reachable, ended: this.unchanged.signal };
  }

  private leaderOf(term: Term, entries: ReadonlyMap<string, string>): Leader | SynodError {
    const { parts, shared } = this;
    if (shared === undefined) return new Leader(parts, term, entries);
    const journal = new SealedJournal({ ...parts, ...shared }, term.journal);
    const refusal = journal.refusalOf(entries);
    if (refusal !== undefined) {
      parts.log.error(refusal.message);
      // The workers register, but get no tasks. Otherwise they would not be ready, and `synod up` would never start the cluster.
      parts.sessions.open(term.epoch, () => undefined);
      term.ended.addEventListener('abort', () => parts.sessions.close());
      return refusal;
    }
    const leader = new Leader(parts, { ...term, journal }, journal.open(entries));
    shared.finalized
      .then(() => (term.ended.aborted ? undefined : journal.finishUpgrade()))
      .catch((error: unknown) => void (term.ended.aborted || parts.fault(error)));
    return leader;
  }

  private change(known: Master['known']): void {
    this.known = known;
    this.reachable = true;
    this.unchanged.abort();
    this.unchanged = sharedController();
  }
}
