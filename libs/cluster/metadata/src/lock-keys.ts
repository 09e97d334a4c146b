import * as z from 'zod';

// A lock or an election is a queue of keys under `NAME/`, and the oldest key is the holder. This file says which keys belong to the queue.
// Source: etcd, client/v3/concurrency/mutex.go. Differs from etcd: other keys under `NAME/` do not count, and a lease may have several keys.

/** Process that holds a lock. */
export interface LockHolder {
  readonly host: string;
  readonly pid: number;
  /** Time at which the process got the lock, by its own clock. */
  readonly since: Date;
}

const HOLDER = z.object({ host: z.string().max(255), pid: z.int(), since: z.iso.datetime() });
const HOLDER_BYTES_MAX = 1_024;

/** Returns the range that contains a lock's queue. It leaves out the keys under `NAME/` that cannot begin a hexadecimal number. */
export function queueRange(name: Buffer): { readonly key: Buffer; readonly rangeEnd: Buffer } {
  return { key: Buffer.concat([name, Buffer.from('/-')]), rangeEnd: Buffer.concat([name, Buffer.from('/g')]) };
}

/** Returns the key of a place in a queue: `NAME/LEASE` as in etcd for slot 0, and `NAME/LEASE-SLOT` for the others. */
export function placeKey(name: Buffer, lease: bigint, slot: number): Buffer {
  return Buffer.concat([name, Buffer.from(`/${lease.toString(16)}${slot === 0 ? '' : `-${slot}`}`)]);
}

/** Returns the name of the lock in whose queue a key stands; undefined for an ordinary key. */
export function lockNameOf({ key, lease }: { readonly key: Buffer; readonly lease: bigint }): Buffer | undefined {
  const slash = key.lastIndexOf('/');
  if (lease === 0n || slash < 0) return undefined;
  const id = /^(-?[0-9a-f]+)(?:-\d+)?$/.exec(key.toString('latin1', slash + 1))?.[1];
  // etcd's clients write a negative lease id with a sign, and the service `Lock` writes it without.
  return id === lease.toString(16) || id === BigInt.asUintN(64, lease).toString(16)
    ? key.subarray(0, slash)
    : undefined;
}

export function encodeHolder({ host, pid, since }: LockHolder): Buffer {
  return Buffer.from(JSON.stringify({ host, pid, since: since.toISOString() }));
}

/** Returns the holder that the value of a lock's key names. Returns undefined for the keys of elections, and of other clients of etcd. */
export function decodeHolder(value: Buffer): LockHolder | undefined {
  try {
    const { host, pid, since } = HOLDER.parse(JSON.parse(value.toString('utf8', 0, HOLDER_BYTES_MAX)));
    return { host, pid, since: new Date(since) };
  } catch {
    return undefined;
  }
}
