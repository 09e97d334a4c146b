import type { BarrierResult, Group, NodeId, ProposeResult } from '@synod/groups';
import type { Lead } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import { encodeCommand, type ShardCommand } from '../state/commands';
import type { ShardResult } from '../state/shard-state-machine';

/** Counter that increases whenever this replica gains or loses leadership. */
export type Term = number;

/** Tracks whether this replica leads its Paxos group. Translates failed reads and proposals into client errors. */
export class Leadership {
  leads = false;
  private group: Group<ShardResult> | undefined;
  private term: Term = 0;
  private paused = false;

  constructor(
    /** Name of the shard in error messages, such as `shard 17`. */
    private readonly name: string,
    /** Returns the address at which clients reach a node; undefined if the address is unknown. */
    private readonly addressOf: (node: NodeId) => string | undefined,
    /** Called before this replica proposes a command. Returns the command to propose, or throws to reject it. */
    private readonly proposing: (command: ShardCommand) => ShardCommand,
  ) {}

  /** Connects this replica to its Paxos group. Call this method once, before any other method. */
  attach(group: Group<ShardResult>): void {
    this.group = group;
  }

  /** Whether this replica's rows are known to be wrong. */
  get awaitsRebuild(): boolean {
    return this.group?.awaitsRebuild === true;
  }

  /** Last log position that this replica has applied. */
  get appliedThrough(): number {
    return this.group?.status().appliedThrough ?? 0;
  }

  changed(leads: boolean): void {
    this.leads = leads;
    this.term++;
  }

  /**
   * Returns the current term.
   * @throws {SynodError} `not-leader` if this replica does not lead
   */
  current(): Term {
    if (!this.leads) throw this.notLeader();
    return this.term;
  }

  /**
   * Checks that this replica has been the leader without interruption since `term`.
   * @throws {SynodError} `not-leader` if the replica lost leadership in the meantime, even if it has been elected again
   */
  assertStill(term: Term): void {
    if (!this.isStill(term)) throw this.notLeader();
  }

  isStill(term: Term): boolean {
    return this.leads && this.term === term;
  }

  /**
   * Waits for a read barrier: confirms that this replica is still the leader, and waits until all previously chosen commands are applied.
   * The caller must read the store immediately afterwards, with no `await` in between.
   * @param scope `local` if no follower waits to catch up with the read
   * @throws {SynodError} `not-leader`, `overloaded`
   */
  barrier(scope?: 'local'): Promise<undefined> {
    return this.group === undefined
      ? Promise.reject(this.notLeader())
      : this.group.readBarrier(scope).then(this.confirmed);
  }

  /** Returns the leadership that an attester must confirm in place of a barrier; undefined if the read needs the barrier. */
  lead(): Lead | undefined {
    return this.leads ? this.group?.lead?.() : undefined;
  }

  /**
   * Proposes a command and returns the result of applying it.
   * @throws {SynodError} `not-leader` or `overloaded` if the command was not proposed; `outcome-unknown` if the command may still take
   * effect
   */
  propose(command: ShardCommand): Promise<ShardResult> {
    try {
      if (this.group === undefined) throw this.notLeader();
      if (this.paused && command.kind !== 'overwrite')
        throw new SynodError('overloaded', `${this.name} is comparing its replicas; try again`);
      return this.group.propose(encodeCommand(this.proposing(command))).then(this.resultOf);
    } catch (error) {
      // An `async` method would wrap the promise of its result in two more.
      return Promise.reject(error); // oxlint-disable-line typescript/prefer-promise-reject-errors
    }
  }

  /** Rejects all proposals except `overwrite` until `work` has finished. Calls must not overlap. */
  async whilePaused<T>(work: () => Promise<T>): Promise<T> {
    this.paused = true;
    try {
      return await work();
    } finally {
      this.paused = false;
    }
  }

  notLeader(leader: NodeId | undefined = this.group?.status().leader): SynodError {
    if (leader === undefined)
      return new SynodError('not-leader', `${this.name} has no leader that this node knows of; try again`, {
        reason: 'no-leader',
      });
    const hint = this.addressOf(leader);
    return new SynodError('not-leader', `${this.name} is led by ${leader}`, hint === undefined ? {} : { hint });
  }

  private readonly confirmed = (result: BarrierResult): undefined => {
    if (result.kind === 'not-leader') throw this.notLeader(result.leader);
    if (result.kind === 'overloaded') throw this.overloaded();
    this.current();
  };

  private readonly resultOf = (result: ProposeResult<ShardResult>): ShardResult => {
    switch (result.kind) {
      case 'applied':
        return result.result;
      case 'not-leader':
        throw this.notLeader(result.leader);
      case 'overloaded':
        throw this.overloaded();
      case 'unknown':
        throw new SynodError(
          'outcome-unknown',
          `${this.name} lost its leader after proposing; ask again, requests are idempotent`,
        );
    }
  };

  private overloaded(): SynodError {
    return new SynodError('overloaded', `${this.name} has as many proposals in flight as it may; back off`);
  }
}
