import { Counter, type Registry } from 'prom-client';

const HELP = {
  batches: 'Batches on the streams between nodes, by protocol and direction (sent, received).',
  messages: 'Messages in those batches.',
  bytes: 'Bytes of those batches.',
};

type Totals = Record<keyof typeof HELP, number>;

/**
 * Metrics of the streams between nodes. Updating a prom-client counter is slow, so this class counts in plain numbers.
 * It copies the totals into the counters when Prometheus scrapes them.
 */
export class StreamTraffic {
  /** Totals by direction and method. */
  private readonly totals = { sent: new Map<string, Totals>(), received: new Map<string, Totals>() };

  constructor(registry: Registry) {
    for (const unit of ['batches', 'messages', 'bytes'] as const) {
      const counter: Counter = new Counter({
        name: `synod_stream_${unit}_total`,
        help: HELP[unit],
        labelNames: ['method', 'direction'],
        registers: [registry],
        collect: () => {
          counter.reset();
          for (const [direction, methods] of Object.entries(this.totals)) {
            for (const [method, totals] of methods) counter.inc({ method, direction }, totals[unit]);
          }
        },
      });
    }
  }

  /** Returns a function that adds one batch of messages to the traffic totals of the given direction. */
  recorder(direction: 'sent' | 'received'): (method: string, messages: number, bytes: number) => void {
    const methods = this.totals[direction];
    return (method, messages, bytes) => {
      let totals = methods.get(method);
      if (totals === undefined) methods.set(method, (totals = { batches: 0, messages: 0, bytes: 0 }));
      totals.batches++;
      totals.messages += messages;
      totals.bytes += bytes;
    };
  }
}
