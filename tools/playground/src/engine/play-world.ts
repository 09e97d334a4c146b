import { calmBut, type MakeHost, type NetworkShape, type NodeOptions, type SimNode, World } from '@synod/simulation';
import type { Fact, Mark, NodeView, Note } from '../model/scene';
import { type Command, endsOf, TICK_MS, type Verb } from '../model/script';
import { Wire } from './wire';

/** Time after which a connection to a silent machine breaks. Shorter than in the simulator, to spare the reader the wait. */
const SILENCE = { silenceMinUs: 1_000_000, silenceMaxUs: 1_200_000, dialTimeoutUs: 1_000_000 };

/** Simulated world in which the reader, not a fault plan, decides what breaks. */
export class PlayWorld extends World {
  /** Time of the latest tick, counted from the start of the chapter. Negative while the chapter is being prepared. */
  nowMs = -TICK_MS;
  readonly notes: Note[] = [];
  readonly cuts = new Set<string>();
  readonly wire = new Wire(this, this, (fact) => this.note(fact));

  constructor(seed: number, network: Partial<NetworkShape> = {}) {
    // The traps would replace timers that the browser's worker needs.
    super({ seed, shape: calmBut({ ...SILENCE, ...network }), traps: false, traceLines: 0 });
  }

  /** Adds a machine whose messages pass through the wire. */
  override addNode<H>(name: string, makeHost: MakeHost<H>, options?: NodeOptions): SimNode<H> {
    const wired: MakeHost<H> = (ports, incarnation) =>
      makeHost({ ...ports, transport: this.wire.around(ports.transport, name) }, incarnation);
    return super.addNode(name, wired, options);
  }

  /** Records an event for the next tick. Ignores events that happen while the chapter is being prepared. */
  note(fact: Fact): void {
    if (this.nowMs >= 0) this.notes.push({ ...fact, atMs: this.nowMs + TICK_MS });
  }

  /** Runs the simulation until a condition holds. Rejects if the condition does not hold within a virtual minute. */
  async reach(what: string, condition: () => boolean): Promise<void> {
    if (!(await this.run(condition))) throw new Error(`seed ${this.seed} never reached this state: ${what}`);
  }

  /** Returns a node's status marks and available commands for crashes and disk faults. */
  machine(node: SimNode<unknown>, disk: 'with-disk' | 'no-disk'): Pick<NodeView, 'id' | 'marks' | 'verbs'> {
    if (node.state === 'down') return { id: node.name, marks: ['down'], verbs: ['restart'] };
    const marks: Mark[] = node.disk.stopped ? ['disk-stopped'] : [];
    const diskVerbs: Verb[] = disk === 'no-disk' ? [] : [node.disk.stopped ? 'start-disk' : 'stop-disk'];
    return { id: node.name, marks, verbs: ['crash', ...diskVerbs] };
  }

  /** Carries out a command that concerns a machine, a link or a message. Returns false for any other command. */
  inject({ verb, target = '' }: Command): boolean {
    switch (verb) {
      case 'lose':
      case 'delay':
      case 'repeat':
        this.wire.tamper(verb, target);
        return true;
      case 'cut':
      case 'heal':
        this.switchLink(verb, target);
        return true;
      case 'crash':
        this.node(target).kill('power');
        break;
      case 'restart':
        this.node(target).start();
        break;
      case 'stop-disk':
        this.node(target).disk.stop();
        break;
      case 'start-disk':
        this.node(target).disk.resume();
        break;
      default:
        return false;
    }
    this.note({ topic: verb, args: { node: target } });
    return true;
  }

  private switchLink(verb: 'cut' | 'heal', link: string): void {
    const [from, to] = endsOf(link);
    const directions = [
      { from, to },
      { from: to, to: from },
    ];
    if (verb === 'cut') {
      this.cuts.add(link);
      this.network.cut(directions);
      this.wire.cut(from, to);
    } else {
      this.cuts.delete(link);
      this.network.uncut(directions);
    }
    this.note({ topic: verb, args: { from, to } });
  }
}
