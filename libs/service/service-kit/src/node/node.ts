import {
  acceptedConnections,
  type Address,
  type Callers,
  channelTls,
  type ChannelTls,
  formatAddress,
  formatUrl,
  GrpcChannels,
  type GrpcEngine,
  GrpcServer,
  type GrpcServerOptions,
  grpcTransport,
  type TlsMaterial,
} from '@synod/rpc';
import {
  type Clock,
  noProbes,
  type Probes,
  type Random,
  type RefusalLog,
  type RequestObserver,
  Scheduler,
  systemClock,
  systemRandom,
  systemTimers,
  type Timers,
  type Transport,
} from '@synod/runtime';
import type { SpanTracer } from '@synod/tracing';
import type { DataFolder } from '../data-folder';
import { exposeSpace } from '../disk-metrics';
import { garbageLimit } from '../machine/garbage-limit';
import { nodeMemoryMb, portBudgets } from '../machine/memory-shares';
import type { Metrics } from '../metrics';
import { type NodeParts, nodeService } from '../node-service';
import type { NodeTls } from '../node-tls';
import { stepsService } from '../node-tracing';
import type { ServiceContext } from '../run-service';
import { exposeScheduler } from '../scheduler-metrics';
import type { ServiceLog } from '../service-log';
import { StatusServer } from '../status-server';
import { notifySystemd } from '../systemd';
import { Vitals } from '../vitals';
import type { Listener, Listeners, NodeOptions } from './node-options';
import { Readiness } from './readiness';
import type { Shutdown, Stage, StopStep } from './shutdown';

/** Default time for calls in progress to finish when a node stops. */
const DRAIN_MS = 1_000;
/** Size of the unsent responses of a client's stream at which its handler waits. */
const STREAM_QUEUE_BYTES = 1 << 20;

const CALLERS: Readonly<Record<keyof Listeners, Callers>> = {
  clients: 'clients',
  pages: 'clients',
  peers: 'peers',
  http: 'probes',
};

/** Real implementations of the ports that hosts use. */
export interface NodePorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly log: ServiceLog;
  readonly probes: Probes;
  readonly scheduler: Scheduler;
  readonly tracer: SpanTracer;
  readonly requests: RequestObserver;
}

/** Parts that a node has before it has data. */
export interface Telemetry {
  readonly log: ServiceLog;
  readonly metrics: Metrics;
  readonly tracer: SpanTracer;
  readonly refusals: RefusalLog;
}

type ServerOptions = Partial<Omit<GrpcServerOptions, 'log' | 'fault' | 'tracer'>>;

interface ClientServerOptions extends ServerOptions {
  readonly drainMs?: number;
  /** Whether the node's share of memory is so small that it needs a `garbageLimit`. */
  readonly limitsGarbage?: boolean;
}

/** Node with its data folder locked, to which a service adds its parts. The node closes every server and channel that it creates. */
export class OpenNode {
  readonly log: ServiceLog;
  readonly metrics: Metrics;
  readonly refusals: RefusalLog;
  readonly tls: NodeTls;
  readonly data: DataFolder;
  readonly ports: NodePorts;
  readonly vitals: Vitals;
  readonly readiness: Readiness;
  readonly status: StatusServer;
  /** Stops the service because of a fatal error. */
  readonly end: (error: unknown) => void;
  /** Addresses at which the node listens so far, with the chosen ports. */
  private readonly bound: Record<keyof Listeners, Listener[]> = { clients: [], peers: [], http: [], pages: [] };

  constructor(
    private readonly context: ServiceContext,
    readonly options: NodeOptions,
    parts: Telemetry & { readonly tls: NodeTls; readonly data: DataFolder },
    private readonly shutdown: Shutdown,
  ) {
    const { log, metrics, tracer } = parts;
    this.log = log;
    this.metrics = metrics;
    this.refusals = parts.refusals;
    this.tls = parts.tls;
    this.data = parts.data;
    // An error of a stopping node is a consequence. After a failed start, it would be reported instead of the cause.
    this.end = (error) => void (shutdown.hasBegun || context.end(error));
    const system = { clock: systemClock, timers: systemTimers, random: systemRandom };
    const scheduler = new Scheduler({ ...system, log });
    exposeScheduler(metrics, scheduler);
    this.onStop('process', () => scheduler.shedding.stop());
    this.ports = { ...system, log, scheduler, probes: noProbes, tracer, requests: metrics.requests };
    this.readiness = new Readiness(log, () => shutdown.hasBegun);
    this.status = new StatusServer(metrics, () => this.readiness.check(), this.tls.clients, options.hostNames);
    this.vitals = new Vitals(this.data.folder);
    this.vitals.loop.onSample(metrics.loopDelayed);
    // Use the timer of the vitals, so that an idle node does not wake more often.
    this.vitals.loop.onSample(() => this.readiness.check());
    exposeSpace(metrics, this.data.folder);
    let wasReady = false;
    this.readiness.watch((ready) => {
      if (ready && !wasReady) notifySystemd('READY=1', { env: context.env, log });
      wasReady ||= ready;
    });
    this.onStop('connections', () => this.vitals.stop());
    this.onStop('connections', () => this.status.stop());
  }

  get isStopping(): boolean {
    return this.shutdown.hasBegun;
  }

  /** Addresses of the first client listener and the first HTTP listener, with the chosen ports; undefined before they listen. */
  get addresses(): Readonly<Record<'clients' | 'http', string | undefined>> {
    return { clients: this.bound.clients[0]?.address, http: this.bound.http[0]?.address };
  }

  /**
   * Replaces the port 0 in an advertised address with the port that the system has chosen, once the node listens.
   * @param index position of the listener, if the node has several of the kind
   */
  withBoundPort(kind: 'clients' | 'peers', address: string, index = 0): string {
    const bound = this.bound[kind][index]?.address;
    return bound === undefined ? address : address.replace(/:0$/, bound.slice(bound.lastIndexOf(':')));
  }

  /** Adds a step to a stage of the node's stop. The step also runs if the start fails later. */
  onStop(stage: Stage, step: StopStep): void {
    this.shutdown.add(stage, step);
  }

  /** Creates connections to other services. @param engine HTTP/2 implementation for streams */
  channels(engine?: GrpcEngine): GrpcChannels {
    return this.connections(channelTls(this.tls.calls), engine);
  }

  /** Creates connections to the other nodes of this service. @param material certificates for all calls; undefined for no encryption */
  peerChannels(material: TlsMaterial | undefined): GrpcChannels {
    return this.connections(material && { material });
  }

  /** Creates the server for clients. When the node stops, calls in progress have `drainMs` to finish. */
  clientServer({ drainMs = DRAIN_MS, limitsGarbage = false, ...options }: ClientServerOptions = {}): GrpcServer {
    const limits = {
      ...portBudgets(this.options.service),
      queueBytesMax: STREAM_QUEUE_BYTES,
      ...options.limits,
    };
    const shareBytes = nodeMemoryMb(this.options.service, this.context.env) * 2 ** 20;
    const server = this.server({
      ...options,
      access: { ...options.access, hosts: this.options.hostNames },
      limits,
      ...(limitsGarbage && { onLargeMessage: garbageLimit(shareBytes) }),
    });
    this.metrics.gauge(
      'synod_client_port_bytes',
      'Memory that requests and answers hold at the client port.',
      ['of'],
      () =>
        (['requests', 'answers'] as const).map((of) => ({
          labels: { of },
          value: server.memory.calls[of].load.bytes + server.memory.batches[of].load.bytes,
        })),
    );
    this.onStop('clients', () => server.stop({ drainMs }));
    return server;
  }

  /** Creates the server for the other nodes of this service. It serves until the node's own work has stopped. */
  peerServer(options: ServerOptions = {}): GrpcServer {
    const server = this.server(options);
    this.onStop('connections', () => server.stop({ drainMs: 0 }));
    return server;
  }

  /** Creates a transport. Without a server, the transport can only dial. */
  transport(channels: GrpcChannels, server?: GrpcServer): Transport {
    const { log, end: fault, metrics } = this;
    return grpcTransport({ channels, ...(server && { server }), log, fault, observer: metrics.rpc });
  }

  /** Returns the handlers of the gRPC service `Node`. They check no rights. */
  nodeService(leadership?: NodeParts['leadership']): ReturnType<typeof nodeService> {
    const { log, vitals, options } = this;
    const obstacle = (): string | undefined => this.readiness.check();
    const metrics = (): Promise<string> => this.metrics.text();
    const isOverloaded = (): boolean => this.ports.scheduler.shedding.isOverloaded;
    return nodeService({
      log,
      vitals,
      config: options.config,
      obstacle,
      isOverloaded,
      metrics,
      ...(leadership && { leadership }),
    });
  }

  /** Serves the steps of traced calls. @param callers `members` in a secure cluster */
  serveSteps(server: GrpcServer, callers: 'members' | 'anybody'): void {
    const handlers = stepsService(this.ports.tracer.book, callers === 'members' ? this.refusals : undefined);
    server.addService('synod.trace.v1.TraceSteps', handlers);
  }

  /** Opens the HTTP ports. `openNode` does so before the service opens its data, which may take long. */
  listenForProbes(): Promise<void> {
    return this.listen('http', this.status, this.tls.clients);
  }

  listenForPeers(server: GrpcServer): Promise<void> {
    return this.listen('peers', server, this.tls.peers);
  }

  /** Opens the client ports, and logs all addresses. The server must have all its services; their health follows the node's readiness. */
  async listenForClients(server: GrpcServer): Promise<void> {
    this.readiness.watch((ready) => server.health.setAll(ready));
    await this.listen('clients', server, this.tls.clients);
    await this.listen('pages', { listen: (...at) => server.listenForPages(...at) }, this.tls.clients);
    const shown = ({ address, tls }: Listener): string =>
      this.options.log.addresses === 'url' ? formatUrl({ scheme: tls ? 'https' : 'http', address }) : address;
    const used = Object.entries(this.bound).filter(([, listeners]) => listeners.length > 0);
    this.log.info('listening', Object.fromEntries(used.map(([kind, each]) => [kind, each.map(shown).join()])));
  }

  private connections(tls: ChannelTls | undefined, engine?: GrpcEngine): GrpcChannels {
    const channels = new GrpcChannels({}, tls, engine, this.ports.tracer);
    this.onStop('connections', () => channels.close());
    return channels;
  }

  private server(options: ServerOptions): GrpcServer {
    const { log, end: fault, metrics, ports } = this;
    return new GrpcServer({
      log,
      fault,
      observer: metrics.rpc,
      tracer: ports.tracer,
      scheduler: ports.scheduler,
      ...options,
    });
  }

  private async listen(
    kind: keyof Listeners,
    server: { listen(address: string, tls?: TlsMaterial): Promise<Address> },
    material: TlsMaterial | undefined,
  ): Promise<void> {
    for (const { address, tls } of this.options.listeners[kind] ?? []) {
      const chosen = await server.listen(address, tls ? material : undefined);
      const use = { callers: CALLERS[kind], refusals: this.refusals };
      this.onStop('process', acceptedConnections.declare(formatAddress(chosen), use));
      this.bound[kind].push({ address: formatAddress(chosen), tls });
    }
  }
}
