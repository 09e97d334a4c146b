// A rule is a check or a reference. Every write depends on the version of the definition that lists it, so it binds all writers.
import { SynodError, type ErrorReason } from '@synod/runtime';

/** Condition that every record must meet (invariant `checks-hold`). */
export interface DeclaredCheck {
  readonly name: string;
  /** Text of the condition. */
  readonly condition: string;
}

export const DELETE_ACTIONS = ['restrict', 'cascade', 'setNull'] as const;

/** Fields of a child record that name the key of a parent record (invariant `no-orphans`). */
export interface DeclaredReference {
  readonly name: string;
  /** Name of the parents' collection, in the same namespace. */
  readonly collection: string;
  /** Field of the child for each field of the parent's key. */
  readonly on: Readonly<Record<string, string>>;
  readonly onDelete: (typeof DELETE_ACTIONS)[number];
  /** Fields that `setNull` sets to null. */
  readonly clear?: readonly string[];
}

/**
 * Progress of a new rule:
 *   preparing  the indexes of a reference are being built, and writers ignore it
 *   building   writers keep the rule, but older records may break it
 *   ready      all records keep it
 */
export type RuleState = 'preparing' | 'building' | 'ready';

interface Stored {
  /** Number that tells this rule from an earlier one of the same name. */
  readonly id: number;
  readonly state: RuleState;
}

export interface Check extends DeclaredCheck, Stored {}

export interface Reference extends DeclaredReference, Stored {
  /** Fields of the child, in the order of the parent's key. */
  readonly fields: readonly string[];
  /** Id of the parent's key index. */
  readonly keyIndex: number;
}

export const RULES_MAX = 64;

const BROKEN_RULES: readonly (ErrorReason | undefined)[] = [
  'shape-mismatch',
  'needs-raw',
  'check-failed',
  'parent-missing',
  'record-referenced',
];

/** Reports whether a collection's shape, checks or references have refused a write. A repeat would be refused too. */
export function isBrokenRule(error: unknown): error is SynodError {
  return error instanceof SynodError && BROKEN_RULES.includes(error.details.reason);
}

export function asDeclaredReference({ name, collection, on, onDelete, clear }: DeclaredReference): DeclaredReference {
  return { name, collection, on: { ...on }, onDelete, ...(clear && { clear: [...clear] }) };
}
