import type { KeyPrefix } from '@synod/messages';
import { conceal, prefixEnd, SynodError } from '@synod/runtime';
import { withNeededRight } from './needed-right';
import type {
  Coordination,
  CoordinationChange,
  CoordinationKey,
  Leadership,
  Lease,
  LeaseOptions,
  PutOptions,
  WatchOptions,
} from '../api/coordination';
import type { Bytes, CallOptions } from '../api/options';
import { bytesOf, invalid } from '../arguments';
import { guard } from '../signatures/guard';
import { LEADERSHIP, LEASE } from '../signatures/signatures';
import type { Bidder, LockPorts } from './bidder';
import { Changes, keyOf } from './changes';
import { leaveToExpire, ttlSecondsOf } from './leases';
import { type Range, readAll, readFirst } from './ranges';

/** Size above which a value is refused unread. No member accepts more, whatever its `--max-request-bytes`. */
const VALUE_BYTES_MAX = 4 * 1024 * 1024;
const INT64_MAX = 2n ** 63n - 1n;

/** Implements `Synod.coordination`. */
export class CoordinationKeys implements Coordination {
  static {
    conceal(this, 'Coordination');
  }

  constructor(
    private readonly ports: LockPorts,
    private readonly bidder: Bidder,
  ) {}

  async get(key: Bytes, options: CallOptions = {}): Promise<CoordinationKey | undefined> {
    const call = this.ports.calls.begin(options);
    const [entry] = (await readFirst(this.ports.etcd, { key: this.storedKey(key) }, call).catch(explaining(key)))
      .entries;
    return entry && keyOf(this.ports.prefix, entry);
  }

  async list(prefix: Bytes, options: CallOptions = {}): Promise<readonly CoordinationKey[]> {
    const call = this.ports.calls.begin(options);
    const { prefix: namespace } = this.ports;
    const range = rangeOf(namespace, prefix);
    const { entries } = await readAll(this.ports, range, call, ({ key }) => !namespace.hides(key)).catch(
      explaining(prefix),
    );
    return entries.map((entry) => keyOf(namespace, entry));
  }

  async put(key: Bytes, value: Bytes, options: PutOptions = {}): Promise<bigint | undefined> {
    const call = this.ports.calls.begin(options);
    const put = {
      key: this.storedKey(key),
      value: bytesOf(value, 'value', VALUE_BYTES_MAX),
      lease: String(leaseIdOf(options)),
    };
    const ifRevision = revisionOf(options.ifRevision, 'ifRevision');
    const compare = [{ key: put.key, result: 'EQUAL', target: 'MOD', modRevision: String(ifRevision) } as const];
    const body = ifRevision === undefined ? { put } : { txn: { compare, success: [{ requestPut: put }] } };
    try {
      const answer = await this.ports.etcd.send({ body, bytes: 2 * put.key.length + put.value.length }, 'once', call);
      return answer.txn?.succeeded === false ? undefined : BigInt((answer.put ?? answer.txn)?.header?.revision ?? 0);
    } catch (error) {
      return explaining(key)(error);
    }
  }

  async delete(key: Bytes, options: CallOptions = {}): Promise<boolean> {
    const call = this.ports.calls.begin(options);
    const deleteRange = { key: this.storedKey(key) };
    const answer = await this.ports.etcd
      .send({ body: { deleteRange }, bytes: deleteRange.key.length }, 'once', call)
      .catch(explaining(key));
    return Number(answer.deleteRange?.deleted) > 0;
  }

  async watch(prefix: Bytes, options: WatchOptions = {}): Promise<AsyncIterable<CoordinationChange>> {
    const { etcd, calls, prefix: namespace } = this.ports;
    const call = calls.begin(options);
    const range = rangeOf(namespace, prefix);
    const from = revisionOf(options.fromRevision, 'fromRevision') ?? 0n;
    const { clusterId, revision } = await readFirst(etcd, { key: range.key }, call).catch(explaining(prefix));
    return new Changes(etcd, namespace, range, { clusterId, revision }, from === 0n ? revision + 1n : from, [
      call.signal,
      calls.closed,
    ]);
  }

  async lease(options: LeaseOptions = {}): Promise<Lease> {
    const call = this.ports.calls.begin(options);
    const lease = await this.ports.leases.grant(ttlSecondsOf(options), call);
    const revoke = (): Promise<void> => lease.revoke();
    return guard(this.ports.calls, LEASE, {
      id: lease.id,
      signal: lease.signal,
      revoke,
      [Symbol.asyncDispose]: () => revoke().catch(leaveToExpire),
    });
  }

  async elect(election: string, value: Bytes = '', options: LeaseOptions = {}): Promise<Leadership> {
    const bid = this.bidder.bid(bytesOf(election, 'election'), bytesOf(value, 'value', VALUE_BYTES_MAX), options);
    const lock = await this.bidder.win(bid);
    const { fencingToken, signal } = lock;
    return guard(this.ports.calls, LEADERSHIP, {
      fencingToken,
      signal,
      resign: () => lock.release(),
      [Symbol.asyncDispose]: () => lock[Symbol.asyncDispose](),
    });
  }

  /** An empty key stays empty, so that the member refuses it in every namespace. */
  private storedKey(given: Bytes): Buffer {
    const key = bytesOf(given, 'key');
    this.ports.prefix.checkKey(key, 'key');
    return key.length === 0 ? key : this.ports.prefix.add(key);
  }
}

function explaining(key: Bytes): (error: unknown) => never {
  return (error) => {
    const text = bytesOf(key, 'key').toString();
    throw withNeededRight(error, `the coordination keys at ${JSON.stringify(text)}`, text);
  };
}

function rangeOf(namespace: KeyPrefix, prefix: Bytes): Range {
  const key = bytesOf(prefix, 'prefix');
  const rangeEnd = prefixEnd(key);
  if (rangeEnd === undefined)
    throw new SynodError('invalid-argument', 'the prefix is empty, or contains only 0xff bytes');
  namespace.checkPrefix(key, 'prefix');
  return { key: namespace.add(key), rangeEnd: namespace.add(rangeEnd) };
}

/** Checks a revision. Accepts a whole number too, which plain JavaScript is likely to pass. */
function revisionOf(given: unknown, name: string): bigint | undefined {
  const revision = Number.isSafeInteger(given) ? BigInt(given as number) : given;
  if (revision === undefined || (typeof revision === 'bigint' && revision >= 0n && revision <= INT64_MAX))
    return revision;
  throw invalid(`${name} must be a revision: a bigint of 0n or more`);
}

function leaseIdOf({ lease }: PutOptions): bigint {
  if (lease === undefined) return 0n;
  if (typeof (lease as Lease | null)?.id === 'bigint') return lease.id;
  throw invalid('lease must be the object that coordination.lease() returns, not its id or its promise');
}
