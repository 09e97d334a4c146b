import { AsyncLocalStorage } from 'node:async_hooks';
import type { Coordination } from '@synod/metadata';
import { STORE_VERSION } from '@synod/runtime';
import { type Client, createClient } from '@synod/sdk';
import { calmBut, World } from '@synod/simulation';
import { withDistance } from './distance';
import { drawLogLimits } from './log-limits';
import { simulatedChannels } from './simulated-calls';
import { type ClusterShape, SimulatedCluster } from './simulated-cluster';

/** Process of a test. */
export interface TestProcess {
  readonly cluster: SimulatedCluster;
  readonly synod: Client;
  /** Second connection, whose pages and batches have five rows. */
  readonly other: Client;
  /** Kinds of the requests that both have sent. */
  readonly requests: string[];
  readonly warnings: string[];
  /** Opens a connection that may change the metadata. */
  readonly asOperator: () => Coordination;
  readonly sleep: (ms: number) => Promise<void>;
}

const LIMIT_US = 600_000_000;

/** Returns a test that runs on a small simulated cluster without faults. */
export function onCluster(
  test: (process: TestProcess) => Promise<void>,
  { initialStoreVersion = STORE_VERSION, ...own }: Partial<ClusterShape> = {},
): () => Promise<void> {
  return async () => {
    const world = new World({ seed: 1, shape: withDistance(calmBut({}), own.roundTripUs ?? 0) });
    const shape = {
      consensus: 1,
      storage: 1,
      coordinators: 1,
      clients: 0,
      shards: 2,
      undisturbed: true,
      initialStoreVersion,
      ...own,
    };
    const cluster = new SimulatedCluster(world, { ...shape, logLimits: drawLogLimits(1), sessionRetentionMs: 600_000 });
    let ended: Promise<void> | undefined;
    const machine = world.addNode('app', (ports) => {
      const [requests, warnings]: [string[], string[]] = [[], []];
      const connect: typeof ports.transport.connect = (...args) => {
        const connection = ports.transport.connect(...args);
        const send: typeof connection.send = (message) => {
          const kind = (message as { body?: { kind?: string } }).body?.kind;
          if (kind !== undefined) requests.push(kind);
          return connection.send(message);
        };
        return { send, close: () => connection.close() };
      };
      const transport = { connect, serve: ports.transport.serve.bind(ports.transport) };
      const client = (pageRows: number): Client =>
        createClient(
          { ...ports, transport, channels: simulatedChannels(ports), callContext: new AsyncLocalStorage() },
          { endpoints: ['consensus-1:1'], pageRows, warn: (_name, text) => void warnings.push(text) },
        );
      const sleep = (ms: number): Promise<void> =>
        new Promise((resolve) => void ports.timers.after(ms * 1_000, resolve));
      const running = test({
        cluster,
        synod: client(1_000),
        other: client(5),
        requests,
        warnings,
        sleep,
        asOperator: () => cluster.coordination(ports, 'service'),
      });
      void Promise.allSettled([running]).then(() => void (ended = running));
      return {};
    });
    cluster.start();
    await world.run(() => cluster.healthy, LIMIT_US);
    machine.start();
    if (!(await world.run(() => ended !== undefined, LIMIT_US))) throw new Error('the test has not ended');
    await ended;
  };
}
