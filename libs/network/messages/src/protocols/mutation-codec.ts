import { SynodError } from '@synod/runtime';
import type { storageV1 } from '../gen/types';
import { type Mutation, MUTATION_OUTCOMES, type MutationResult } from '../rows/mutation';
import { required } from '../protobuf/required';
import { footprintFromWire, footprintToWire } from './wire';
import { wireInt64 } from '../protobuf/wire-int64';

export function mutationToWire(mutation: Mutation): storageV1.Mutation {
  const message = changeToWire(mutation);
  if (mutation.ttlMs !== undefined) message.ttlMs = mutation.ttlMs;
  if (mutation.deadline !== undefined) message.deadline = wireInt64(mutation.deadline);
  return message;
}

function changeToWire(mutation: Mutation): storageV1.Mutation {
  const { key } = mutation;
  switch (mutation.kind) {
    case 'put':
      return mutation.value === undefined ? { key, delete: {} } : { key, put: mutation.value };
    case 'compare-and-set': {
      const compareAndSet: storageV1.CompareAndSet = {};
      if (mutation.expected !== undefined) compareAndSet.expected = mutation.expected;
      if (mutation.value !== undefined) compareAndSet.value = mutation.value;
      return { key, compareAndSet };
    }
    case 'increment':
      return { key, increment: mutation.by, ...(mutation.reportDeadline && { reportDeadline: true }) };
    case 'append':
      return { key, append: mutation.value };
    case 'renew':
      return { key, renew: {} };
    case 'delete-if-exists':
      return { key, deleteIfExists: {} };
    case 'conditional': {
      const { reads = [], writes = [] } = footprintToWire({
        reads: mutation.checks,
        ranges: [],
        writes: mutation.writes,
      });
      return {
        key,
        conditional: mutation.follows ? { checks: reads, writes, follows: true } : { checks: reads, writes },
      };
    }
  }
}

/**
 * Converts a protobuf message to a mutation.
 * @throws {SynodError} `invalid-argument` if the message specifies no operation
 */
export function mutationFromWire(message: storageV1.Mutation__Output, index: number): Mutation {
  const change = changeFromWire(message, index);
  const { ttlMs, deadline, reportDeadline } = message;
  if (reportDeadline && change.kind !== 'increment')
    throw new SynodError('invalid-argument', `mutations[${index}].report_deadline needs an increment`);
  if (ttlMs === undefined && deadline === undefined) return change;
  if (change.kind === 'conditional') {
    const field = `mutations[${index}].${ttlMs === undefined ? 'deadline' : 'ttl_ms'}`;
    throw new SynodError('invalid-argument', `${field} belongs to one of the conditional's writes`);
  }
  return {
    ...change,
    ...(ttlMs !== undefined && { ttlMs: Number(ttlMs) }),
    ...(deadline !== undefined && { deadline: BigInt(deadline) }),
  };
}

function changeFromWire(message: storageV1.Mutation__Output, index: number): Mutation {
  const { key } = message;
  switch (message.change) {
    case 'put':
      return { kind: 'put', key, value: required(message.put, 'put') };
    case 'delete':
      return { kind: 'put', key, value: undefined };
    case 'compareAndSet': {
      const { expected, value } = required(message.compareAndSet, 'compare_and_set');
      return { kind: 'compare-and-set', key, expected, value };
    }
    case 'increment':
      return {
        kind: 'increment',
        key,
        by: Number(message.increment),
        ...(message.reportDeadline && { reportDeadline: true }),
      };
    case 'append':
      return { kind: 'append', key, value: required(message.append, 'append') };
    case 'renew':
      return { kind: 'renew', key };
    case 'deleteIfExists':
      return { kind: 'delete-if-exists', key };
    case 'conditional': {
      const { checks, writes, follows } = required(message.conditional, 'conditional');
      const footprint = footprintFromWire({ reads: checks, ranges: [], writes });
      const write = { kind: 'conditional', key, checks: footprint.reads, writes: footprint.writes } as const;
      return follows ? { ...write, follows } : write;
    }
    default:
      throw new SynodError(
        'invalid-argument',
        `mutations[${index}] needs one of put, delete, delete_if_exists, compare_and_set, increment, append and renew`,
      );
  }
}

export function resultToWire({ outcome, number, deadline }: MutationResult): storageV1.ShardMutationResult {
  if (deadline !== undefined) return { number, deadline: wireInt64(deadline) };
  if (outcome !== 'written') return number === 0 ? { refusal: outcome } : { refusal: outcome, number };
  return number === 0 ? {} : { number };
}

export function resultFromWire({ refusal, number, deadline }: storageV1.ShardMutationResult__Output): MutationResult {
  const outcome = refusal === undefined ? 'written' : MUTATION_OUTCOMES.find((known) => known === refusal);
  const result = { outcome: required(outcome, 'refusal'), number: Number(number ?? 0) };
  return deadline === undefined ? result : { ...result, deadline: BigInt(deadline) };
}
