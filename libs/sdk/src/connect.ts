import { AsyncLocalStorage } from 'node:async_hooks';
import { Namespace } from '@synod/messages';
import { ZONE_NAME, ZONE_WANTED } from '@synod/metadata';
import { dialCluster, tunnelWanted } from '@synod/routing';
import { listening, localAddress, proveOwner } from '@synod/rpc';
import { APPLICATION_NAME, APPLICATION_WANTED, SynodError, systemClock, systemTimers } from '@synod/runtime';
import type { LazySynod } from './api/lazy';
import type { ConnectOptions, Synod } from './api/synod';
import { checkInteger, checkObject, checkText, invalid, isOrdinary, wrong } from './arguments';
import { Calls, warnProcess } from './calls';
import { createClient } from './client';
import { identityOf } from './identity';
import { lazyClient } from './lazy/lazy-client';
import { localCluster } from './local-cluster';
import { Suspects } from './queues/suspects';
import { checkArguments } from './signatures/guard';
import { CONNECT } from './signatures/signatures';
import { clientTracer } from './stories';
import { clientCollector, traced } from './traced';

/** Ports of the consensus members that `synod up` starts on this machine. */
const LOCAL_PORTS = [2379, 2389, 2399];
const TEXT_OPTIONS = ['certsDir', 'user', 'password', 'token', 'zone', 'name'] as const;
const NESTED_FIELDS = { credentials: ['user', 'password', 'token'], tls: ['ca', 'cert', 'key'] };
/** A crash ends the handlers of all connections, so they share one record of suspect messages. */
const suspects = new Suspects();

/**
 * Connects to a cluster.
 * @throws {SynodError} `unavailable` if no cluster answers within `timeoutMs`, by default 8,000
 * @example
 * ```ts
 * await using synod = await connect({ name: 'checkout' });
 * await synod.kv.put('greeting', 'hello');
 * ```
 */
export function connect(options?: ConnectOptions): Promise<Synod>;
export async function connect(options: ConnectOptions = {}, ...surplus: unknown[]): Promise<Synod> {
  const calls = new Calls(systemClock, warnProcess);
  checkArguments(calls, CONNECT, [options, ...surplus]);
  const call = calls.begin(options);
  checkConnectOptions(options);
  const identity = identityOf(options, process.env);
  const zone = options.zone ?? (process.env['SYNOD_ZONE'] || undefined);
  if (zone !== undefined && !ZONE_NAME.test(zone))
    throw wrong(zone, options.zone === undefined ? 'SYNOD_ZONE' : 'zone', ZONE_WANTED);
  const { name: application } = options;
  if (application !== undefined && !APPLICATION_NAME.test(application))
    throw wrong(application, 'name', APPLICATION_WANTED);
  const namespace = namespaceOf(options, process.env);
  const tunnel = tunnelWanted(options.tunnel, process.env);
  const endpoints = options.endpoints ?? (await endpointsIn(process.env));
  const tracer = clientTracer(options.tracing === false ? undefined : clientCollector());
  const link = await dialCluster({ ...identity, endpoints, tunnel, tracer, application }, call).catch(
    async (error: unknown) => {
      await tracer.close();
      throw error;
    },
  );
  const release = async (): Promise<void> => {
    link.release();
    await tracer.close();
  };
  const client = createClient(
    { ...link.ports, zone, prove: proveOwner, callContext: new AsyncLocalStorage() },
    { ...link, cacheBytes: options.cacheBytes, namespace, release, suspects },
  );
  // The parts are no public interface.
  // oxlint-disable-next-line no-unused-vars
  const { namespace: _, stored, store, masters, etcd, queueParts, ...synod } = client;
  return tracer.collector === undefined ? synod : traced(synod, tracer, namespace);
}

/**
 * Returns a connection at once, for the top of a module. Its first call reads the options and the environment, and connects. If that fails, the
 * call fails as `connect` would, and the next call tries again.
 *
 * A call's `signal` and `timeoutMs` also end its wait for the start; after that wait, the time limit begins again. A worker keeps trying,
 * and reports each failure to its `onError`.
 * @example
 * ```ts
 * const lazy = connectLazily();
 * const visits = lazy.lazyCollection('visits', { key: ['id'] });
 * await visits.put({ id: 1 }); // connects, and declares the collection
 * await lazy.close();
 * ```
 */
export function connectLazily(options?: ConnectOptions): LazySynod;
export function connectLazily(options: ConnectOptions = {}, ...surplus: unknown[]): LazySynod {
  return lazyClient({ clock: systemClock, timers: systemTimers, warn: warnProcess }, (closed) => {
    const { signal } = options ?? {};
    // `connect` refuses options that are no object.
    const given = isOrdinary(options)
      ? { ...options, signal: AbortSignal.any(signal ? [closed, signal] : [closed]) }
      : options;
    return connect(given, ...(surplus as []));
  });
}

/** Refuses options that would be ignored, because the client would then connect to another cluster or as another user. */
function checkConnectOptions(options: unknown): void {
  checkObject(options, 'options');
  const { endpoints = [], cacheBytes = 0 } = options;
  if (!Array.isArray(endpoints)) throw wrong(endpoints, 'endpoints', 'an array of addresses');
  endpoints.forEach((endpoint, index) => checkText(endpoint, `endpoints[${index}]`));
  checkInteger(cacheBytes, 'cacheBytes', 0, 0xffff_ffff);
  for (const name of TEXT_OPTIONS) if (options[name] !== undefined) checkText(options[name], name);
  if (typeof (options['tunnel'] ?? false) !== 'boolean') throw wrong(options['tunnel'], 'tunnel', 'true or false');
  if (typeof (options['tracing'] ?? false) !== 'boolean') throw wrong(options['tracing'], 'tracing', 'true or false');
  for (const [name, fields] of Object.entries(NESTED_FIELDS)) {
    const nested = options[name];
    if (nested === undefined) continue;
    checkObject(nested, name);
    for (const [field, value] of Object.entries(nested)) {
      if (value === undefined) continue;
      if (!fields.includes(field))
        throw invalid(`connect has no option "${name}.${field}"; ${name} takes ${fields.join(', ')}`);
      if ((options[field] ?? value) !== value) throw invalid(`${field} differs from ${name}.${field}: pass only one`);
    }
  }
}

function namespaceOf({ namespace }: ConnectOptions, environment: NodeJS.ProcessEnv): string | undefined {
  if (namespace === null) return undefined;
  const name = namespace ?? environment['SYNOD_NAMESPACE'];
  Namespace.of(name, namespace === undefined ? 'SYNOD_NAMESPACE' : 'namespace');
  return name;
}

async function endpointsIn(environment: NodeJS.ProcessEnv): Promise<readonly string[]> {
  const text = environment['SYNOD_ENDPOINTS'];
  if (text === '') throw invalid('SYNOD_ENDPOINTS is empty; give the variable a value, or unset it');
  if (text !== undefined) return text.split(',').map((address) => address.trim());
  const local = LOCAL_PORTS.map((port) => localAddress(port));
  if ((await listening(local)).length > 0) return local;
  const saved = localCluster()?.endpoints ?? [];
  if ((await listening(saved)).length > 0)
    throw new SynodError(
      'unavailable',
      `the cluster of this folder has other ports; set SYNOD_ENDPOINTS=${saved.join()}`,
    );
  const next = 'start one with "npx synod up", or set SYNOD_ENDPOINTS to the addresses of another';
  throw new SynodError('unavailable', `no cluster runs on this machine; ${next}`);
}
