import type { SubjectKind } from '@synod/messages';

/** Names under which work is counted. Null means "others": small accounts that differ in this label were folded into one. */
export interface Labels {
  /** Empty in a cluster without users, and for the work of Synod itself. */
  readonly user: string | null;
  /** Empty if the client has no name. */
  readonly application: string | null;
  /** Empty for the default namespace. */
  readonly namespace: string | null;
  readonly kind: SubjectKind | null;
  /** Name of the collection or the queue, or the first part of the keys. */
  readonly name: string | null;
  /** Operation, such as `get`, or a query without its values. */
  readonly shape: string | null;
}

/** Maximum length of a name, a shape, a plan or an advice. */
const TEXT_LENGTH_MAX = 300;

export const OTHERS: Labels = { user: null, application: null, namespace: null, kind: null, name: null, shape: null };

/** Work that was done under one set of labels. accounts.proto explains the figures. */
export class Account {
  calls = 0;
  cpuUs = 0;
  timeUs = 0;
  latencyUsMax = 0;
  rowsExamined = 0;
  rowsReturned = 0;
  writtenBytes = 0;
  conflicts = 0;
  refusals = 0;
  failures = 0;
  slowCalls = 0;
  /** Index that would help; empty if none would, and undefined until somebody has looked for one. */
  advice: string | undefined;

  constructor(
    readonly labels: Labels,
    readonly key = keyOf(labels),
  ) {}

  add(other: Omit<Account, 'labels' | 'key' | 'add'>): this {
    this.calls += other.calls;
    this.cpuUs += other.cpuUs;
    this.timeUs += other.timeUs;
    this.latencyUsMax = Math.max(this.latencyUsMax, other.latencyUsMax);
    this.rowsExamined += other.rowsExamined;
    this.rowsReturned += other.rowsReturned;
    this.writtenBytes += other.writtenBytes;
    this.conflicts += other.conflicts;
    this.refusals += other.refusals;
    this.failures += other.failures;
    this.slowCalls += other.slowCalls;
    if (this.labels.shape !== null && other.advice) this.advice = other.advice;
    return this;
  }
}

/** Returns a text of a limited length. */
export function clipped(text: string): string {
  // The copy is needed, because a slice keeps the whole text in memory.
  return text.length <= TEXT_LENGTH_MAX ? text : Buffer.from(`${text.slice(0, TEXT_LENGTH_MAX - 1)}…`).toString();
}

/** Returns labels of a limited length that keep no request in memory. */
export function ownCopy({ user, application, namespace, kind, name, shape }: Labels): Labels {
  const labels = { user, application, namespace, kind, name: name && clipped(name), shape: shape && clipped(shape) };
  return JSON.parse(JSON.stringify(labels)) as Labels;
}

export function keyOf({ user, application, namespace, kind, name, shape }: Labels): string {
  return JSON.stringify([user, application, namespace, kind, name, shape]);
}

/** Returns new accounts, one for each set of labels. @param relabel returns the labels under which an account is added */
export function merged(accounts: Iterable<Account>, relabel?: (labels: Labels) => Labels): Account[] {
  const sums = new Map<string, Account>();
  for (const account of accounts) {
    const labels = relabel?.(account.labels) ?? account.labels;
    const key = relabel === undefined ? account.key : keyOf(labels);
    sums.set(key, (sums.get(key) ?? new Account(labels, key)).add(account));
  }
  return [...sums.values()];
}
