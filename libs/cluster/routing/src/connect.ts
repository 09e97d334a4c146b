import { clusterKey, EtcdCoordination, type EtcdCredentials } from '@synod/metadata';
import { channelTls, GrpcChannels, grpcTransport, type TlsFiles, TlsMaterial } from '@synod/rpc';
import { type Log, silentLog, SynodError, systemClock, systemRandom, systemTimers, type Tracer } from '@synod/runtime';
import { checkOption } from './limits';
import type { CacheOptions } from './key-value/recent-reader';
import { StoreClient } from './store-client';
import { tlsMismatch } from './tls-mismatch';

export interface ConnectOptions extends CacheOptions {
  /** Addresses of consensus members as `host:port`, at least one. The client finds all other nodes through these members. */
  readonly endpoints: readonly string[];
  /** Password or token. Required if the cluster has users, unless a certificate in `tls` names the user. */
  readonly credentials?: EtcdCredentials | undefined;
  /** Timeout for reaching a consensus member, in milliseconds. The default of 8 s allows for about two elections. */
  readonly timeoutMs?: number;
  /**
   * TLS certificate files. If they come from `clientTlsFiles`, the client uses them for all services. Otherwise it uses them only for
   * connections to consensus members.
   */
  readonly tls?: TlsFiles | undefined;
  readonly log?: Log;
  readonly tracer?: Tracer | undefined;
}

const TIMEOUT_MS = 8_000;
/**
 * Minimum time that must remain before the deadline to retry connecting. A later retry would probably time out, and a timeout is less
 * informative than the previous attempt's error.
 */
const TRY_MIN_US = 1_000_000;
/** Delay before the client checks for a TLS mismatch. The check runs only if no consensus member has answered by then. */
const PROBE_AFTER_US = 1_000_000;

/**
 * Connects to a cluster over gRPC. Call `close` on the client when you no longer need it.
 * @throws {SynodError} `unavailable` if no consensus member answers in time; `invalid-argument` if `endpoints` is empty or a certificate
 * file cannot be used
 */
export async function connectStore({
  endpoints,
  credentials,
  timeoutMs = TIMEOUT_MS,
  tls,
  cacheBytes,
  log = silentLog,
  tracer,
}: ConnectOptions): Promise<StoreClient<EtcdCoordination>> {
  if (endpoints.length === 0) throw new SynodError('invalid-argument', 'no endpoint is given: name a consensus member');
  if (cacheBytes !== undefined) checkOption(cacheBytes, 'cacheBytes');
  const material = tls && new TlsMaterial(tls, log);
  const channels = new GrpcChannels({}, channelTls(material), 'built-in', tracer);
  const clocks = { clock: systemClock, timers: systemTimers, random: systemRandom };
  const coordination = new EtcdCoordination({ ...clocks, channels }, { endpoints, identity: 'client', credentials });
  const transport = grpcTransport({ channels, log, fault: crash });
  let released = false;
  const release = (): void => {
    released = true;
    coordination.close();
    channels.close();
    material?.close();
  };
  // Outside a secure cluster the store's connections are not encrypted, and must not carry the token.
  const tokens = material?.isCluster === true ? coordination : undefined;
  const lastTryUs = systemClock.monotonicUs() + timeoutMs * 1_000 - TRY_MIN_US;
  const greet = async (): Promise<void> => {
    try {
      await tokens?.renewToken();
      await coordination.range(clusterKey());
    } catch (error) {
      // A single call has a time limit of its own, which may be shorter than the caller's.
      const again = error instanceof SynodError && error.kind === 'unavailable' && !released;
      if (!again || systemClock.monotonicUs() > lastTryUs) throw error;
      await greet();
    }
  };
  try {
    await withinMs(timeoutMs, unlessTlsDiffers(greet(), endpoints, tls), endpoints);
  } catch (error) {
    release();
    throw error;
  }
  return new StoreClient(coordination, () => endpoints, { ...clocks, transport, log, tokens, tracer }, release, {
    cacheBytes,
  });
}

/**
 * Waits for the first answer of a consensus member.
 * @throws {SynodError} `unavailable` if no answer arrives within `timeoutMs`
 */
async function withinMs(timeoutMs: number, answer: Promise<unknown>, endpoints: readonly string[]): Promise<void> {
  let cancel: () => void = () => undefined;
  const late = new Promise<never>((_resolve, reject) => {
    cancel = systemTimers.after(timeoutMs * 1_000, () =>
      reject(new SynodError('unavailable', `no answer in ${timeoutMs} ms`)),
    );
  });
  try {
    await Promise.race([answer, late]);
  } catch (error) {
    if (!(error instanceof SynodError) || error.kind !== 'unavailable') throw error;
    const message = `no consensus member answers at ${endpoints.join(', ')}: ${error.message}`;
    throw new SynodError('unavailable', message, { cause: error });
  } finally {
    cancel();
  }
}

/**
 * Waits for `answer`, but fails early if the TLS settings of the client do not match the server's.
 * @throws {SynodError} `unavailable`; the message says which setting to correct
 */
function unlessTlsDiffers<T>(answer: Promise<T>, endpoints: readonly string[], tls: TlsFiles | undefined): Promise<T> {
  return new Promise((resolve, reject) => {
    const cancel = systemTimers.after(PROBE_AFTER_US, () => {
      tlsMismatch(endpoints, tls).then((mismatch) => {
        if (mismatch !== undefined) reject(new SynodError('unavailable', mismatch));
      }, reject);
    });
    answer.finally(cancel).then(resolve, reject);
  });
}

/** Throws an uncaught exception, which normally ends the process. Called only if this library has a bug. */
function crash(error: unknown): void {
  setImmediate(() => {
    throw error;
  });
}
