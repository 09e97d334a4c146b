import { ByteReader, ByteWriter, SynodError } from '@synod/runtime';
import { readAlarm, writeAlarm } from './alarm-codec';
import {
  AUTH_KIND,
  authKindOf,
  readAuthCommand,
  readAuthority,
  writeAuthCommand,
  writeAuthority,
} from './auth/auth-codec';
import { NOBODY, type Authority } from './auth/authority';
import type { Command } from './command';
import { usesReservedOnly } from './reserved';
import type {
  AlarmChange,
  CompareRequest,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  OperationRequest,
  PutRequest,
  RangeRequest,
  SortOrder,
  SortTarget,
  TxnRequest,
} from './requests';

/** Type byte of each command kind in the log. Never change or reuse a value, because old logs must stay readable. */
const KIND = {
  put: 1,
  'delete-range': 2,
  txn: 3,
  compact: 4,
  'compact-step': 5,
  'lease-grant': 6,
  'lease-revoke': 7,
  // A read of a range is never a log entry of its own. It occurs only inside a transaction.
  range: 8,
  alarm: 40,
  'lease-checkpoint': 41,
  'check-state': 42,
  separate: 43,
  'raise-revision': 47,
  ...AUTH_KIND,
} as const satisfies Record<Command['kind'] | OperationRequest['kind'], number>;

/** Type byte of the command that grants a lease for Synod's internal keys. */
const CLUSTER_LEASE_GRANT = 44;
/** Prefix byte that marks a log entry as carrying the caller's identity. */
const AUTHORIZED = 64;

// Values of the following fields. The position in each list is the number in the log.
const SORT_ORDERS: readonly SortOrder[] = ['none', 'ascend', 'descend'];
const SORT_TARGETS: readonly SortTarget[] = ['key', 'version', 'create', 'mod', 'value'];
const COMPARE_TARGETS: readonly CompareTarget[] = ['version', 'create', 'mod', 'value', 'lease'];
const ALARM_ACTIONS: readonly AlarmChange['action'][] = ['raise', 'clear'];
const COMPARE_RESULTS: readonly CompareResult[] = ['equal', 'greater', 'less', 'not-equal'];

/** Content of one log entry: a command and its caller. */
export interface Proposal {
  readonly authority: Authority;
  readonly command: Command;
}

export function encodeCommand(command: Command, authority: Authority = NOBODY): Buffer {
  const fields = new ByteWriter();
  if (authority.kind !== 'nobody') writeAuthority(fields.byte(AUTHORIZED), authority);
  switch (command.kind) {
    case 'put':
    case 'delete-range':
    case 'txn':
      writeOperation(fields, command);
      break;
    case 'compact':
    case 'raise-revision':
      fields.byte(KIND[command.kind]).int64(command.revision);
      break;
    case 'compact-step':
      fields.byte(KIND['compact-step']).varint(command.events);
      break;
    case 'lease-grant':
      fields.byte(command.forCluster === true ? CLUSTER_LEASE_GRANT : KIND['lease-grant']);
      fields.int64(command.id).int64(command.ttlSeconds);
      break;
    case 'lease-revoke':
      fields.byte(KIND['lease-revoke']).int64(command.id);
      break;
    case 'alarm':
      writeAlarm(fields.byte(KIND.alarm).byte(ALARM_ACTIONS.indexOf(command.action)), command);
      break;
    case 'lease-checkpoint':
      fields.byte(KIND['lease-checkpoint']).varint(command.leases.length);
      for (const { id, remainingSeconds } of command.leases) fields.int64(id).int64(remainingSeconds);
      break;
    case 'check-state':
      fields.byte(KIND['check-state']).blob(command.start).varint(command.entries);
      break;
    case 'separate':
      fields.byte(KIND.separate);
      break;
    default:
      writeAuthCommand(fields, command);
  }
  return fields.finish();
}

/**
 * Decodes a command from the log. The result shares memory with `bytes`, so do not change `bytes` later.
 * @throws {SynodError} `corrupt` for an unknown command or malformed bytes
 */
export function decodeCommand(bytes: Uint8Array): Proposal {
  const fields = new ByteReader(bytes, 'command');
  const first = fields.byte();
  const authority = first === AUTHORIZED ? readAuthority(fields) : NOBODY;
  const command = readCommand(fields, first === AUTHORIZED ? fields.byte() : first);
  fields.end();
  return { authority, command };
}

function readCommand(fields: ByteReader, kind: number): Command {
  switch (kind) {
    case KIND.compact:
      return { kind: 'compact', revision: fields.int64() };
    case KIND['raise-revision']:
      return { kind: 'raise-revision', revision: fields.int64() };
    case KIND['compact-step']:
      return { kind: 'compact-step', events: fields.varint() };
    case KIND['lease-grant']:
      return { kind: 'lease-grant', id: fields.int64(), ttlSeconds: fields.int64() };
    case CLUSTER_LEASE_GRANT:
      return { kind: 'lease-grant', id: fields.int64(), ttlSeconds: fields.int64(), forCluster: true };
    case KIND['lease-revoke']:
      return { kind: 'lease-revoke', id: fields.int64() };
    case KIND.alarm: {
      const action = named(ALARM_ACTIONS, fields.byte());
      return { kind: 'alarm', action, ...readAlarm(fields) };
    }
    case KIND['lease-checkpoint']:
      return {
        kind: 'lease-checkpoint',
        leases: list(fields, (each) => ({ id: each.int64(), remainingSeconds: each.int64() })),
      };
    case KIND['check-state']:
      return { kind: 'check-state', start: fields.blob(), entries: fields.varint() };
    case KIND.separate:
      return { kind: 'separate' };
    default: {
      const authKind = authKindOf(kind);
      if (authKind !== undefined) return readAuthCommand(fields, authKind);
      const operation = readOperation(fields, kind);
      if (operation.kind === 'range') throw unknownKind(kind);
      return operation;
    }
  }
}

function writeOperation(fields: ByteWriter, operation: OperationRequest): void {
  fields.byte(KIND[operation.kind]);
  switch (operation.kind) {
    case 'put':
      return writePut(fields, operation);
    case 'delete-range':
      return writeDeleteRange(fields, operation);
    case 'range':
      return writeRange(fields, operation);
    case 'txn':
      return writeTxn(fields, operation);
  }
}

function readOperation(fields: ByteReader, kind = fields.byte()): OperationRequest {
  switch (kind) {
    case KIND.put:
      return readPut(fields);
    case KIND['delete-range']:
      return readDeleteRange(fields);
    case KIND.range:
      return readRange(fields);
    case KIND.txn:
      return readTxn(fields);
    default:
      throw unknownKind(kind);
  }
}

function unknownKind(kind: number): SynodError {
  return new SynodError(
    'corrupt',
    `the log holds a coordination command of kind ${kind}, which this release does not know; start the release that wrote it`,
  );
}

function writePut(fields: ByteWriter, request: PutRequest): void {
  fields.byte(flags(request.previous, request.ignoreValue, request.ignoreLease));
  fields.blob(request.key).blob(request.value).int64(request.lease);
}

function readPut(fields: ByteReader): PutRequest {
  const bits = fields.byte();
  return {
    kind: 'put',
    previous: (bits & 1) !== 0,
    ignoreValue: (bits & 2) !== 0,
    ignoreLease: (bits & 4) !== 0,
    key: fields.blob(),
    value: fields.blob(),
    lease: fields.int64(),
  };
}

function writeDeleteRange(fields: ByteWriter, request: DeleteRangeRequest): void {
  // Only a deletion that names nothing but the cluster's own keys deletes these keys.
  const spareReserved = request.spareReserved ?? !usesReservedOnly(request);
  fields.byte(flags(request.previous, spareReserved)).blob(request.key).blob(request.rangeEnd);
}

function readDeleteRange(fields: ByteReader): DeleteRangeRequest {
  const bits = fields.byte();
  return {
    kind: 'delete-range',
    previous: (bits & 1) !== 0,
    spareReserved: (bits & 2) !== 0,
    key: fields.blob(),
    rangeEnd: fields.blob(),
  };
}

function writeRange(fields: ByteWriter, request: RangeRequest): void {
  fields.byte(flags(request.keysOnly, request.countOnly));
  fields.byte(SORT_ORDERS.indexOf(request.sortOrder)).byte(SORT_TARGETS.indexOf(request.sortTarget));
  fields.blob(request.key).blob(request.rangeEnd).int64(request.limit).int64(request.revision);
  fields.int64(request.minModRevision).int64(request.maxModRevision);
  fields.int64(request.minCreateRevision).int64(request.maxCreateRevision);
}

function readRange(fields: ByteReader): RangeRequest {
  const bits = fields.byte();
  return {
    kind: 'range',
    keysOnly: (bits & 1) !== 0,
    countOnly: (bits & 2) !== 0,
    sortOrder: named(SORT_ORDERS, fields.byte()),
    sortTarget: named(SORT_TARGETS, fields.byte()),
    key: fields.blob(),
    rangeEnd: fields.blob(),
    limit: fields.int64(),
    revision: fields.int64(),
    minModRevision: fields.int64(),
    maxModRevision: fields.int64(),
    minCreateRevision: fields.int64(),
    maxCreateRevision: fields.int64(),
  };
}

function writeTxn(fields: ByteWriter, request: TxnRequest): void {
  fields.varint(request.compare.length);
  for (const compare of request.compare) writeCompare(fields, compare);
  for (const path of [request.success, request.failure]) {
    fields.varint(path.length);
    for (const operation of path) writeOperation(fields, operation);
  }
}

function readTxn(fields: ByteReader): TxnRequest {
  const compare = list(fields, readCompare);
  const success = list(fields, (each) => readOperation(each));
  return { kind: 'txn', compare, success, failure: list(fields, (each) => readOperation(each)) };
}

function writeCompare(fields: ByteWriter, compare: CompareRequest): void {
  fields.byte(COMPARE_TARGETS.indexOf(compare.target)).byte(COMPARE_RESULTS.indexOf(compare.result));
  fields.blob(compare.key).blob(compare.rangeEnd);
  if (typeof compare.operand === 'bigint') fields.byte(0).int64(compare.operand);
  else fields.byte(1).blob(compare.operand);
}

function readCompare(fields: ByteReader): CompareRequest {
  return {
    target: named(COMPARE_TARGETS, fields.byte()),
    result: named(COMPARE_RESULTS, fields.byte()),
    key: fields.blob(),
    rangeEnd: fields.blob(),
    operand: fields.byte() === 0 ? fields.int64() : fields.blob(),
  };
}

function list<T>(fields: ByteReader, read: (fields: ByteReader) => T): T[] {
  return Array.from({ length: fields.varint() }, () => read(fields));
}

function flags(first: boolean, second: boolean, third = false): number {
  return (first ? 1 : 0) | (second ? 2 : 0) | (third ? 4 : 0);
}

function named<T>(names: readonly T[], index: number): T {
  const name = names[index];
  if (name === undefined)
    throw new SynodError(
      'corrupt',
      `a coordination command has the unknown option ${index}; start the release that wrote it`,
    );
  return name;
}
