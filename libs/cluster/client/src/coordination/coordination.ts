import type { Compare, EtcdCoordination, Operation } from '@synod/metadata';
import { serviceDefinition } from '@synod/messages';
import { callWithin, prefixEnd, SynodError, systemClock } from '@synod/runtime';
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
import { bounded } from './bounded';
import { Changes } from './changes';
import { keyOf } from './coordination-key';
import { HeldLease } from './held-lease';

const ELECTION = serviceDefinition('v3electionpb.Election');

/** Implements `Synod.coordination`. */
export class CoordinationKeys implements Coordination {
  constructor(private readonly store: EtcdCoordination) {}

  async get(key: Bytes, options: CallOptions = {}): Promise<CoordinationKey | undefined> {
    const { entries } = await bounded(options, 'unavailable', () => this.store.range(Buffer.from(key)));
    const [entry] = entries;
    return entry && keyOf(entry);
  }

  async list(prefix: Bytes, options: CallOptions = {}): Promise<readonly CoordinationKey[]> {
    const { key, rangeEnd } = rangeOf(prefix);
    const { entries } = await bounded(options, 'unavailable', () => this.store.range(key, rangeEnd));
    return entries.map(keyOf);
  }

  async put(key: Bytes, value: Bytes, options: PutOptions = {}): Promise<bigint | undefined> {
    const { lease, ifRevision } = options;
    const name = Buffer.from(key);
    const compare: Compare[] =
      ifRevision === undefined ? [] : [{ key: name, target: 'mod-revision', equals: ifRevision }];
    const put: Operation = {
      kind: 'put',
      key: name,
      value: Buffer.from(value),
      ...(lease === undefined ? {} : { lease: lease.id }),
    };
    const result = await bounded(options, 'outcome-unknown', () =>
      this.store.transaction({ compare, success: [put], failure: [] }),
    );
    return result.succeeded ? result.revision : undefined;
  }

  async delete(key: Bytes, options: CallOptions = {}): Promise<boolean> {
    const name = Buffer.from(key);
    const result = await bounded(options, 'outcome-unknown', () =>
      this.store.transaction({
        compare: [{ key: name, target: 'version', equals: 0n }],
        success: [],
        failure: [{ kind: 'delete', key: name }],
      }),
    );
    return !result.succeeded;
  }

  async watch(prefix: Bytes, { signal, fromRevision }: WatchOptions = {}): Promise<AsyncIterable<CoordinationChange>> {
    const range = rangeOf(prefix);
    const next = fromRevision ?? (await this.store.range(range.key)).revision + 1n;
    return new Changes(this.store, range, next, signal);
  }

  lease(options: LeaseOptions = {}): Promise<Lease> {
    return HeldLease.grant(this.store, options);
  }

  async elect(election: string, value: Bytes = '', options: LeaseOptions = {}): Promise<Leadership> {
    const { signal, timeoutMs } = options;
    const lease = await HeldLease.grant(this.store, options);
    try {
      const request = { name: Buffer.from(election), lease: lease.id.toString(), value: Buffer.from(value) };
      const waiting = AbortSignal.any([lease.signal, ...(signal === undefined ? [] : [signal])]);
      const { leader } = await this.store.wait(
        ELECTION.Campaign,
        request,
        callWithin(systemClock, (timeoutMs ?? Infinity) * 1_000, waiting),
      );
      return {
        fencingToken: BigInt(leader?.rev ?? 0),
        signal: lease.signal,
        resign: () => lease.revoke(),
        [Symbol.asyncDispose]: () => lease[Symbol.asyncDispose](),
      };
    } catch (error) {
      await lease[Symbol.asyncDispose]();
      throw error;
    }
  }
}

function rangeOf(prefix: Bytes): { readonly key: Buffer; readonly rangeEnd: Buffer } {
  const key = Buffer.from(prefix);
  const rangeEnd = prefixEnd(key);
  if (rangeEnd === undefined)
    throw new SynodError('invalid-argument', 'the prefix is empty, or contains only 0xff bytes');
  return { key, rangeEnd };
}
