import type { ConnectionHandler, Timers, Transport } from '@synod/runtime';
import { type NodePorts, type SimNode, World } from '@synod/simulation';

/** Activity of one machine for each second. */
export interface Activity {
  /** Number of distinct deadlines at which timers have fired. Timers with the same deadline share a wake-up. */
  readonly timers: number;
  /** Number of received messages. */
  readonly messages: number;
}

interface Counts {
  readonly deadlines: Set<number>;
  messages: number;
}

/** World that counts the timers and messages that wake each of its machines. */
export class MeteredWorld extends World {
  private counts: Map<string, Counts> | undefined;

  override addNode<H>(...[name, makeHost, options]: Parameters<typeof World.prototype.addNode<H>>): SimNode<H> {
    return super.addNode(
      name,
      (ports, life) =>
        makeHost({ ...ports, timers: this.timersOf(name, ports), transport: this.transportOf(name, ports) }, life),
      options,
    );
  }

  /** Runs the world for some seconds, and returns the activity of each machine that was woken. */
  async measure(seconds: number): Promise<Map<string, Activity>> {
    const counts = (this.counts = new Map<string, Counts>());
    await this.run(this.now + seconds * 1_000_000);
    this.counts = undefined;
    return new Map(
      [...counts].map(([name, { deadlines, messages }]) => [
        name,
        { timers: deadlines.size / seconds, messages: messages / seconds },
      ]),
    );
  }

  private countsOf(name: string): Counts | undefined {
    if (this.counts?.has(name) === false) this.counts.set(name, { deadlines: new Set(), messages: 0 });
    return this.counts?.get(name);
  }

  private timersOf(name: string, { clock, timers }: NodePorts): Timers {
    return {
      after: (delayUs, run) => {
        if (delayUs <= 0) return timers.after(delayUs, run);
        const dueUs = clock.monotonicUs() + delayUs;
        return timers.after(delayUs, () => {
          this.countsOf(name)?.deadlines.add(dueUs);
          run();
        });
      },
    };
  }

  private transportOf(name: string, { transport }: NodePorts): Transport {
    const counted = <In>(handler: ConnectionHandler<In>): ConnectionHandler<In> => ({
      receive: (message) => {
        const counts = this.countsOf(name);
        if (counts !== undefined) counts.messages++;
        handler.receive(message);
      },
      closed: (...reasons) => handler.closed(...reasons),
    });
    return {
      connect: (protocol, address, handler, token) => transport.connect(protocol, address, counted(handler), token),
      serve: (protocol, accept, identify) =>
        transport.serve(protocol, (connection) => counted(accept(connection)), identify),
    };
  }
}
