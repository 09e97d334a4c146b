import type { etcdserverpb, mvccpb } from '@synod/messages';
import type { Compare, CoordinationEntry, CoordinationEvent, Operation } from './port';

// Converts between the types of `Coordination` and etcd's messages. In etcd's messages, 64-bit integers are decimal strings.

export function toCompare({ key, target, equals }: Compare): etcdserverpb.Compare {
  const operand = equals.toString();
  switch (target) {
    case 'create-revision':
      return { key, result: 'EQUAL', target: 'CREATE', createRevision: operand };
    case 'mod-revision':
      return { key, result: 'EQUAL', target: 'MOD', modRevision: operand };
    case 'version':
      return { key, result: 'EQUAL', target: 'VERSION', version: operand };
  }
}

export function toOperation(operation: Operation): etcdserverpb.RequestOp {
  const { key } = operation;
  switch (operation.kind) {
    case 'put':
      return { requestPut: { key, value: operation.value, lease: (operation.lease ?? 0n).toString() } };
    case 'delete':
      return { requestDeleteRange: { key, ...rangeEndToWire(operation.rangeEnd) } };
    case 'range':
      return { requestRange: { key, ...rangeEndToWire(operation.rangeEnd) } };
  }
}

export function entryFromWire(entry: mvccpb.KeyValue__Output): CoordinationEntry {
  return {
    key: entry.key,
    value: entry.value,
    createRevision: BigInt(entry.createRevision),
    modRevision: BigInt(entry.modRevision),
    version: BigInt(entry.version),
    lease: BigInt(entry.lease),
  };
}

/** Groups events by revision. One response may contain the events of several revisions. */
export function byRevision(events: readonly mvccpb.Event__Output[]): Map<bigint, CoordinationEvent[]> {
  const groups = new Map<bigint, CoordinationEvent[]>();
  for (const { type, kv } of events) {
    if (kv === null) continue;
    const entry = entryFromWire(kv);
    const event: CoordinationEvent = { type: type === 'DELETE' ? 'delete' : 'put', entry };
    const group = groups.get(entry.modRevision);
    if (group === undefined) groups.set(entry.modRevision, [event]);
    else group.push(event);
  }
  return groups;
}

/** Encodes `rangeEnd` for an etcd request. Single-key requests omit the field, because etcd would treat an empty value as unbounded. */
export function rangeEndToWire(rangeEnd: Buffer | undefined): { readonly rangeEnd?: Buffer } {
  return rangeEnd === undefined || rangeEnd.length === 0 ? {} : { rangeEnd };
}
