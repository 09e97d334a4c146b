import { type EtcdCoordination, nodeCodec, nodesPrefix, prefixRange } from '@synod/metadata';
import { hostNames, parseAddress } from '@synod/rpc';
import { type Call, type Clock, SynodError, type Timers, waitFor } from '@synod/runtime';

interface TimePorts {
  readonly clock: Clock;
  readonly timers: Timers;
}

/** Services that a client calls, apart from the consensus members. */
const CALLED = ['storage-shard', 'txn-coordinator', 'mapreduce-master'] as const;

/**
 * Waits until one endpoint has an address, or until the lookups of all have failed.
 * @throws {SynodError} `unavailable` if the call ends first
 */
export async function resolveEndpoints(ports: TimePorts, endpoints: readonly string[], call: Call): Promise<void> {
  const first = Promise.any(endpoints.map((address) => hostNames.resolve(parseAddress(address).host)));
  await waitFor(
    ports,
    call,
    first.catch(() => undefined),
    'a name lookup',
  );
}

/**
 * If the names of the endpoints were slow to resolve, resolves those of the other nodes too. Otherwise the first call to each node would
 * spend its time limit on a lookup, and a short-lived program would never succeed. Gives up silently at an error of the cluster, or at the
 * deadline of `call`.
 */
export async function resolveAhead(
  ports: TimePorts,
  etcd: Pick<EtcdCoordination, 'range'>,
  endpoints: readonly string[],
  call: Call,
): Promise<void> {
  const hosts = endpoints.map((address) => parseAddress(address).host);
  if (!hosts.some((host) => hostNames.isSlow(host) && !hostNames.hasFailed(host))) return;
  const resolveNodes = async (service: (typeof CALLED)[number]): Promise<void> => {
    const { key, rangeEnd } = prefixRange(nodesPrefix(service));
    const { entries } = await etcd.range(key, rangeEnd, undefined, call);
    await Promise.all(entries.map((entry) => hostNames.ready(nodeCodec.decode(entry).address)));
  };
  const all = Promise.all([...endpoints.map((address) => hostNames.ready(address)), ...CALLED.map(resolveNodes)]);
  await waitFor(ports, call, all, 'name lookups').catch((error: unknown) => {
    if (!(error instanceof SynodError) || call.signal?.aborted === true) throw error;
  });
}
