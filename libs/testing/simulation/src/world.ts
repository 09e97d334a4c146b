import { invariant, InvariantViolation } from '@synod/invariant';
import { drive, type Drain } from './driver';
import { ProcessGone } from './failure';
import { Network } from './network';
import { poison } from './poison';
import { SimNode, type MakeHost, type NodeOptions } from './sim-node';
import { VirtualTime, type TimeOptions } from './virtual-time';

export interface WorldOptions extends TimeOptions {
  /**
   * Whether the simulation fails when a node uses the real clock or real randomness; true by default. Set false only to measure the cost of
   * this check.
   */
  readonly traps?: boolean;
  /** Strategy for draining promise callbacks. `turning` (the default) yields to the real event loop; `frozen` never does. */
  readonly drain?: Drain;
}

/** Default time limit for `World.run`. */
const RUN_TIMEOUT_US = 60_000_000;

let worldTurns = false;

/**
 * Simulates a whole cluster in one process, with virtual time. The simulation consists of events. After each event, all pending callbacks
 * of promises run. The same seed always gives the same run, if the commit and the Node version are the same.
 *
 * Source: FoundationDB's simulator (Zhou et al., SIGMOD 2021, §4) and TigerBeetle's VOPR, adapted to hosts that use `await`.
 */
export class World extends VirtualTime {
  readonly nodes = new Map<string, SimNode<unknown>>();
  readonly network = new Network(this, (name) => this.nodes.get(name));

  constructor(private readonly options: WorldOptions) {
    super(options);
  }

  /**
   * Adds a machine with an empty disk. Nothing runs on it before `start`.
   * @param name unique name of the machine. Other machines connect to `name:port`, with any port.
   */
  addNode<H>(name: string, makeHost: MakeHost<H>, options: NodeOptions = {}): SimNode<H> {
    invariant(!this.nodes.has(name), 'node-names-unique', () => name);
    const node = new SimNode(this, this.network, this.nodes.size + 1, name, makeHost, options);
    this.nodes.set(name, node);
    return node;
  }

  /**
   * Returns the node with the given name.
   * @throws {RangeError} if there is none
   */
  node(name: string): SimNode<unknown> {
    const node = this.nodes.get(name);
    if (node === undefined) throw new RangeError(`there is no node ${name}`);
    return node;
  }

  /**
   * Runs events up to a virtual time, or until a predicate holds. The predicate is evaluated before the first event and after each one.
   * @param withinUs time limit for a predicate, in virtual microseconds from now
   * @returns false if the time limit passed before the predicate held; otherwise true
   * @throws {SeedFailure} (rejects) on a broken invariant, and on an error or rejection that a node left unhandled
   */
  async run(until: number | (() => boolean), withinUs: number = RUN_TIMEOUT_US): Promise<boolean> {
    // Traps and unhandled rejections are global to the process: with two running worlds, nobody could tell which one caused them.
    invariant(!worldTurns, 'one-world-turns-at-a-time');
    worldTurns = true;
    const unpoison = this.options.traps === false ? () => undefined : poison((name) => this.leaked(name));
    const deadline = typeof until === 'number' ? until : this.now + withinUs;
    const holds = typeof until === 'number' ? () => false : until;
    let held = typeof until === 'number';
    try {
      await drive(
        this.options.drain ?? 'turning',
        () => {
          this.endTurn();
          if (this.failure !== undefined) throw this.failure;
          if (holds()) held = true;
          else if (this.step(deadline)) return true;
          return false;
        },
        (reason) => this.unhandled(reason),
      );
    } finally {
      unpoison();
      worldTurns = false;
    }
    return held;
  }

  /** Makes the simulation fail on an unhandled rejection. Such a rejection would end a real process. */
  private unhandled(reason: unknown): void {
    if (!(reason instanceof ProcessGone)) this.fail(reason);
  }

  private leaked(name: string): never {
    const violation = new InvariantViolation('no-leak-of-the-real-world', `${name} was used inside a simulation`);
    this.fail(violation);
    throw violation;
  }
}
