import { Counter, Gauge, Histogram, Registry } from 'prom-client';
import type { RpcObserver } from '@synod/rpc';
import type { RequestObserver } from '@synod/runtime';
import { MetricSet, type Reading } from './metric-set';
import { exposeProcess } from './process-metrics';
import { RequestMetrics } from './request-metrics';
import { StreamTraffic } from './stream-traffic';

/** Prometheus metrics of a service. The metrics describe gRPC calls, the Node.js process, and the service itself. */
export class Metrics extends MetricSet {
  readonly rpc: RpcObserver;
  readonly requests: RequestObserver;
  /** Metrics exported without the `service` and `node` labels, such as Node.js, process and etcd-compatible metrics. */
  readonly unlabelled: MetricSet;
  /** Records a sample of the event loop's delay, in microseconds. */
  readonly loopDelayed: (delayUs: number) => void;
  private readonly process = new Registry();
  private readonly calls: Counter;
  private readonly streams: Gauge;
  private rendering: Promise<string> | undefined;

  constructor(identity: { readonly service: string; readonly node: string }) {
    super(new Registry());
    this.unlabelled = new MetricSet(this.process);
    this.registry.setDefaultLabels(identity);
    this.loopDelayed = exposeProcess(this.process);
    const registers = [this.registry];
    const calls = (this.calls = new Counter({
      name: 'synod_rpc_calls_total',
      help: 'Calls that ended, by method and gRPC status.',
      labelNames: ['method', 'code'],
      registers,
    }));
    const seconds = new Histogram({
      name: 'synod_rpc_seconds',
      help: 'How long calls took.',
      labelNames: ['method'],
      buckets: [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
      registers,
    });
    const streams = (this.streams = new Gauge({
      name: 'synod_rpc_streams',
      help: 'Streams open now.',
      labelNames: ['method'],
      registers,
    }));
    this.requests = new RequestMetrics(this.registry);
    const traffic = new StreamTraffic(this.registry);
    // Functions that update the metrics of a finished call, by method and status. They are cached, because finding a metric by its labels
    // takes longer than updating it.
    const ended = new Map<string, (elapsed: number) => void>();
    const endedBy = (method: string, code: string): ((elapsed: number) => void) => {
      const count = calls.labels(method, code);
      const duration = seconds.labels(method);
      return (elapsed) => {
        count.inc();
        duration.observe(elapsed);
      };
    };
    this.rpc = {
      callEnded: (method, code, elapsed) => {
        const name = `${method} ${code}`;
        let note = ended.get(name);
        if (note === undefined) ended.set(name, (note = endedBy(method, code)));
        note(elapsed);
      },
      streamOpened: (method) => streams.inc({ method }),
      streamClosed: (method) => streams.dec({ method }),
      batchSent: traffic.recorder('sent'),
      batchReceived: traffic.recorder('received'),
    };
  }

  /** Returns all metrics in the text format of Prometheus. Concurrent callers get the same text. */
  text(): Promise<string> {
    this.rendering ??= Promise.all([this.process.metrics(), this.registry.metrics()])
      .then((texts) => texts.join('\n'))
      .finally(() => (this.rendering = undefined));
    return this.rendering;
  }

  get contentType(): string {
    return this.registry.contentType;
  }

  /** Returns the number of calls that have ended, by method and gRPC status. */
  async endedCalls(): Promise<readonly Reading<'method' | 'code'>[]> {
    return (await this.calls.get()).values as Reading<'method' | 'code'>[];
  }

  /** Returns the number of open streams, by method. */
  async openStreams(): Promise<readonly Reading<'method'>[]> {
    return (await this.streams.get()).values as Reading<'method'>[];
  }
}
