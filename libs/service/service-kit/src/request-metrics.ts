import { Counter, type Registry } from 'prom-client';
import { requestName, type RequestObserver, systemClock } from '@synod/runtime';
import { Durations, registerHistogram } from './durations';

/** Upper limits of the buckets, in seconds. */
const BUCKETS = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5];
const SECONDS = 'synod_request_seconds';

/** Totals of one kind of request. */
interface Tally {
  /** Name of the request, such as `Storage/mutate`. */
  readonly request: string;
  readonly results: Map<string, number>;
  readonly durations: Durations;
}

/**
 * Metrics of the requests on batched streams, which carry nearly all work of the store. Updating a prom-client histogram is slow, so this
 * class counts in plain numbers, and builds the metrics when Prometheus scrapes them.
 */
export class RequestMetrics implements RequestObserver {
  /** Totals by protocol and kind of request. */
  private readonly tallies = new Map<string, Map<string, Tally>>();

  constructor(registry: Registry) {
    const counter: Counter = new Counter({
      name: 'synod_requests_total',
      help: 'Requests on streams that ended, by result: ok, or the kind of the error.',
      labelNames: ['request', 'result'],
      registers: [registry],
      collect: () => {
        counter.reset();
        for (const { request, results } of this.all())
          for (const [result, count] of results) counter.inc({ request, result }, count);
      },
    });
    registerHistogram(registry, SECONDS, 'How long requests on streams took.', () =>
      this.all().flatMap(({ request, durations }) => durations.samples(SECONDS, { request })),
    );
  }

  nowUs(): number {
    return systemClock.monotonicUs();
  }

  ended(protocol: string, kind: string, result: string, startedUs: number): void {
    const tally = this.tallies.get(protocol)?.get(kind) ?? this.add(protocol, kind);
    tally.durations.observe((this.nowUs() - startedUs) / 1_000_000);
    tally.results.set(result, (tally.results.get(result) ?? 0) + 1);
  }

  private add(protocol: string, kind: string): Tally {
    const durations = new Durations(BUCKETS);
    const tally = { request: requestName(protocol, kind), results: new Map<string, number>(), durations };
    this.tallies.set(protocol, (this.tallies.get(protocol) ?? new Map<string, Tally>()).set(kind, tally));
    return tally;
  }

  private all(): Tally[] {
    return [...this.tallies.values()].flatMap((kinds) => [...kinds.values()]);
  }
}
