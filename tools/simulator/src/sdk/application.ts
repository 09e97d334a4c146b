import { type Channels, onAbort, type Random, SynodError, type Timers, type Transport } from '@synod/runtime';
import { type CallOptions, type Client, createClient } from '@synod/sdk';
import type { NodePorts, World } from '@synod/simulation';
import { Broken } from '../broken';
import { simulatedChannels } from '../simulated-calls';
import type { Tally } from '../workload/workload';

/** Time by which a call may exceed its limit, because simulated timers fire late. */
const LATE_US = 150_000;

/** Result of a call. `no` promises that the call had no effect. */
export type Outcome<T> =
  { readonly kind: 'yes'; readonly value: T } | { readonly kind: 'no' | 'unknown'; readonly error: SynodError };

/** Process that uses the public client. It closes its client from time to time, and connects again. */
export class Application {
  readonly random: Random;
  readonly timers: Timers;
  synod: Client;
  /** Virtual time at which the latest freeze of the process ends. */
  thawsAtUs = 0;
  private handles = new Set<string[]>();

  constructor(
    private readonly world: World,
    readonly name: string,
    private readonly ports: NodePorts,
    private readonly endpoints: readonly string[],
    private readonly tally: Tally,
    private readonly options: { readonly pageRows?: number } = {},
  ) {
    ({ random: this.random, timers: this.timers } = ports);
    this.synod = this.connect();
  }

  /** Replaces the client. Invariant `no-handle-left`: a closed client has no timer and no connection. */
  async reconnect(): Promise<void> {
    const { synod, handles } = this;
    this.synod = this.connect();
    await synod.close();
    await this.sleep(LATE_US);
    if (handles.size > 0)
      throw new Broken(
        'invariant',
        'no-handle-left',
        `${this.name} has closed its client, but has: ${[...handles].join(', ')}`,
      );
  }

  /** Makes a call with a random time limit, and sometimes aborts it. Invariant `limit-is-kept`: both end the call at once. */
  async call<T>(work: (options: CallOptions) => Promise<T>): Promise<Outcome<T>> {
    const { random, timers, world, tally } = this;
    const startUs = world.now;
    const timeoutMs = [undefined, undefined, 1 + random.below(10), random.below(1_500) + 1, 12_000][random.below(5)];
    const abortUs = [random.below(2) * random.below(5_000), random.below(1_000_000)][random.below(8)] ?? Infinity;
    const aborter = new AbortController();
    // With a `SynodError` as the reason, the client says whether the aborted call may have taken effect.
    const abort = (): void => aborter.abort(new SynodError('failed-precondition', 'the application lost interest'));
    const cancel = abortUs === Infinity ? undefined : timers.after(abortUs, abort);
    try {
      const value = await work({ signal: aborter.signal, ...(timeoutMs === undefined ? {} : { timeoutMs }) });
      tally.acknowledged++;
      return { kind: 'yes', value };
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      if (aborter.signal.aborted) world.probes.sometimes('call-aborted');
      tally[error.kind === 'outcome-unknown' ? 'unknown' : 'failed']++;
      return { kind: error.kind === 'outcome-unknown' ? 'unknown' : 'no', error };
    } finally {
      cancel?.();
      const dueUs = Math.max(this.thawsAtUs, startUs + Math.min(abortUs, (timeoutMs ?? Infinity) * 1_000));
      if (world.now > dueUs + LATE_US)
        world.fail(
          new Broken('invariant', 'limit-is-kept', `a call of ${this.name} ended ${world.now - dueUs} us late`),
        );
    }
  }

  sleep(delayUs: number): Promise<void> {
    return new Promise((resolve) => void this.timers.after(delayUs, resolve));
  }

  private connect(): Client {
    const ports = { ...this.ports, ...counted(this.ports, (this.handles = new Set())) };
    const released = new AbortController();
    const channels = closable(simulatedChannels(ports), released.signal);
    const process = { host: this.name, pid: 1 };
    return createClient(
      { ...ports, channels, process },
      { warn: () => undefined, ...this.options, endpoints: this.endpoints, release: () => released.abort() },
    );
  }
}

/** Returns ports that keep a description of each pending timer and each open connection in `handles`. */
function counted({ timers, transport }: NodePorts, handles: Set<string[]>): { timers: Timers; transport: Transport } {
  const open = (what: string): (() => void) => {
    const handle = [what];
    handles.add(handle);
    return () => void handles.delete(handle);
  };
  return {
    timers: {
      after: (delayUs, run) => {
        const close = open(`a timer of ${delayUs} us`);
        const cancel = timers.after(delayUs, () => {
          close();
          run();
        });
        return () => {
          close();
          cancel();
        };
      },
    },
    transport: {
      serve: (...args) => transport.serve(...args),
      connect: (protocol, address, handler, token) => {
        const close = open(`a stream of ${protocol.name}`);
        const connection = transport.connect(
          protocol,
          address,
          {
            receive: (message) => handler.receive(message),
            closed: (...args) => {
              close();
              handler.closed(...args);
            },
          },
          token,
        );
        return {
          send: (message) => connection.send(message),
          close: () => {
            close();
            connection.close();
          },
        };
      },
    },
  };
}

/** Returns channels whose unary calls end when `released` aborts, as those of a closed `GrpcChannels` do. Streams are the client's to close. */
function closable(channels: Channels, released: AbortSignal): Channels {
  return {
    ...channels,
    callUnary: (address, method, request, options) => {
      const either = new AbortController();
      const signals = [released, options.signal];
      if (signals.some((signal) => signal?.aborted === true)) either.abort();
      const stops = signals.map((signal) => onAbort(signal, () => either.abort()));
      const answer = channels.callUnary(address, method, request, { ...options, signal: either.signal });
      return answer.finally(() => stops.forEach((stop) => stop()));
    },
  };
}
