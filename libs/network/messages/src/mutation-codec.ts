import { SynodError } from '@synod/runtime';
import type { storageV1 } from './gen/types';
import { type Mutation, MUTATION_OUTCOMES, type MutationResult } from './mutation';
import { required } from './required';
import { footprintFromWire, footprintToWire } from './wire';

export function mutationToWire(mutation: Mutation): storageV1.Mutation {
  const message = changeToWire(mutation);
  if (mutation.ttlMs !== undefined) message.ttlMs = mutation.ttlMs;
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
      return { key, increment: mutation.by };
    case 'append':
      return { key, append: mutation.value };
    case 'renew':
      return { key, renew: {} };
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
  if (message.ttlMs === undefined) return change;
  if (change.kind === 'conditional')
    throw new SynodError('invalid-argument', `mutations[${index}].ttl_ms belongs to one of the conditional's writes`);
  return { ...change, ttlMs: Number(message.ttlMs) };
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
      return { kind: 'increment', key, by: Number(message.increment) };
    case 'append':
      return { kind: 'append', key, value: required(message.append, 'append') };
    case 'renew':
      return { kind: 'renew', key };
    case 'conditional': {
      const { checks, writes, follows } = required(message.conditional, 'conditional');
      const footprint = footprintFromWire({ reads: checks, ranges: [], writes });
      const write = { kind: 'conditional', key, checks: footprint.reads, writes: footprint.writes } as const;
      return follows ? { ...write, follows } : write;
    }
    default:
      throw new SynodError(
        'invalid-argument',
        `mutations[${index}] needs one of put, delete, compare_and_set, increment, append and renew`,
      );
  }
}

export function resultToWire({ outcome, number }: MutationResult): storageV1.ShardMutationResult {
  if (outcome !== 'written') return number === 0 ? { refusal: outcome } : { refusal: outcome, number };
  return number === 0 ? {} : { number };
}

export function resultFromWire({ refusal, number }: storageV1.ShardMutationResult__Output): MutationResult {
  const outcome = refusal === undefined ? 'written' : MUTATION_OUTCOMES.find((known) => known === refusal);
  return { outcome: required(outcome, 'refusal'), number: Number(number ?? 0) };
}
