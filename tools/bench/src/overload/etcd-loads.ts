import { type etcdserverpb, serviceDefinition } from '@synod/messages';
import { GrpcChannels, status } from '@synod/rpc';
import { anyOf, below, CALL_MS, CONNECTIONS, type Load, times } from './load';

const KV = serviceDefinition('etcdserverpb.KV');
const { Watch } = serviceDefinition('etcdserverpb.Watch');
const { LeaseGrant, LeaseRevoke } = serviceDefinition('etcdserverpb.Lease');
const { Lock } = serviceDefinition('v3lockpb.Lock');

const ROWS = { key: Buffer.from('row/'), rangeEnd: Buffer.from('row0') };
const POPULAR = { key: Buffer.from('row/0') };
const FAILED = new Error('the call has failed');

/** Sends an encoded request, and returns the `nth` message of the answer without decoding it. */
type Ask = (path: string, request: Buffer, nth?: number) => Promise<Buffer>;

/** Loads of the etcd API, by the names of their rows. Both Synod and etcd serve them. */
export const ETCD_LOADS: Readonly<Record<string, Load>> = {
  'puts, 32 in a transaction': repeated(64, KV.Txn.path, (draw) =>
    KV.Txn.requestSerialize({ success: puts(`key/${draw}/`, 32) }),
  ),
  'large values, 128 KiB': repeated(16, KV.Put.path, (draw) =>
    KV.Put.requestSerialize({ key: Buffer.from(`key/${draw}`), value: Buffer.alloc(128 << 10) }),
  ),
  'gets of one key, 64 in a transaction': repeated(64, KV.Txn.path, () =>
    KV.Txn.requestSerialize({ success: times(64, () => ({ requestRange: POPULAR })) }),
  ),
  'pages of 200 rows': repeated(16, KV.Range.path, () => KV.Range.requestSerialize({ ...ROWS, limit: 200 })),
  'transactions on one key': repeated(64, KV.Txn.path, () =>
    KV.Txn.requestSerialize({
      compare: [{ ...POPULAR, target: 'VERSION', result: 'GREATER', version: 0 }],
      success: puts('row/', 1),
    }),
  ),
  'watches that read 1,000 changes': loadOf(64, (ask) =>
    ask(Watch.path, Watch.requestSerialize({ createRequest: { ...ROWS, startRevision: 1 } }), 2),
  ),
  'locks, 16 names': loadOf(32, async (ask) => {
    const { ID } = LeaseGrant.responseDeserialize(await ask(LeaseGrant.path, LeaseGrant.requestSerialize({ TTL: 5 })));
    await ask(Lock.path, Lock.requestSerialize({ name: Buffer.from(`lock-${below(16)}`), lease: ID })).finally(() =>
      ask(LeaseRevoke.path, LeaseRevoke.requestSerialize({ ID })),
    );
  }),
  'connections, with one page each': loadOf(16, (_, endpoints) => {
    const channels = new GrpcChannels();
    const request = KV.Range.requestSerialize(ROWS);
    return asker(channels, anyOf(endpoints))(KV.Range.path, request).finally(() => channels.close());
  }),
};

function puts(prefix: string, count: number, first = 0): etcdserverpb.RequestOp[] {
  return times(count, (index) => ({
    requestPut: { key: Buffer.from(`${prefix}${first + index}`), value: Buffer.alloc(100) },
  }));
}

/** Returns a load of requests that are encoded ahead, so that a call costs the client far less than the server. */
function repeated(inflight: number, path: string, encode: (draw: number) => Buffer): Load {
  let requests: Buffer[] | undefined;
  return loadOf(inflight, (ask) => ask(path, anyOf((requests ??= times(100, encode)))));
}

function loadOf(inflight: number, call: (ask: Ask, endpoints: readonly string[]) => Promise<unknown>): Load {
  const open: Load['open'] = async (endpoints) => {
    const askers = times(CONNECTIONS, (index) => asker(new GrpcChannels(), endpoints[index % endpoints.length] ?? ''));
    for (let first = 0; first < 1_000; first += 100)
      await anyOf(askers)(KV.Txn.path, KV.Txn.requestSerialize({ success: puts('row/', 100, first) }));
    return () => call(anyOf(askers), endpoints);
  };
  return { inflight, open };
}

function asker(channels: GrpcChannels, address: string): Ask {
  return (path, request, nth = 1) =>
    new Promise((resolve, reject) => {
      const isUnary = nth === 1;
      const leave = (): void => {
        clearTimeout(timer);
        call.cancel();
        reject(FAILED);
      };
      const timer = setTimeout(leave, CALL_MS);
      const call = channels.dial(
        address,
        path,
        {
          answered: () => undefined,
          message: (bytes) => {
            if (--nth > 0) return;
            resolve(bytes);
            if (!isUnary) leave();
          },
          ended: ({ code }) => {
            clearTimeout(timer);
            if (code !== status.OK || nth > 0) reject(FAILED);
          },
        },
        { 'grpc-timeout': `${CALL_MS}m` },
      );
      call.write(request, () => undefined);
      if (isUnary) call.close();
    });
}
