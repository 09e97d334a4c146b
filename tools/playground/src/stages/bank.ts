import { invariant } from '@synod/invariant';
import type { Account, Point } from '../model/scene';

/** Accounts of the bank, each with the index of the storage node that holds it at first. Carol and Dave share a shard. */
export const HOMES = { Alice: 0, Bob: 1, Carol: 2, Dave: 2 } as const;
export const OPENING_BALANCE = 100;

export type Holder = keyof typeof HOMES;
export const HOLDERS = Object.keys(HOMES) as Holder[];

/** Change of each balance in one transaction. */
export type Payment = Partial<Record<Holder, number>>;

/** Payments that the reader can start. A transfer spans three shards; `pay` stays within one. */
export const PAYMENTS = {
  transfer: { name: 'Alice → Bob, Carol', changes: { Alice: -20, Bob: 10, Carol: 10 } },
  pay: { name: 'Carol → Dave', changes: { Carol: -5, Dave: 5 } },
} as const satisfies Record<string, { name: string; changes: Payment }>;

/** Places of the nodes. Both kinds of two-phase commit use the same places, so that the reader can compare them. */
export const BANK_PLACES: Readonly<Record<string, Point>> = {
  'client-1': { x: 14, y: 10 },
  'coordinator-1': { x: 50, y: 30 },
  'storage-1': { x: 15, y: 72 },
  'storage-2': { x: 50, y: 89 },
  'storage-3': { x: 85, y: 72 },
};

/** Checks that no money has appeared or vanished. Skips the check while any account is locked, because a commit may be partly applied. */
export function checkTotal(accounts: readonly Account[]): void {
  if (accounts.some(({ locked }) => locked)) return;
  const total = accounts.reduce((sum, { balance }) => sum + balance, 0);
  const expected = HOLDERS.length * OPENING_BALANCE;
  invariant(total === expected, 'bank-total-constant', () => `${total} instead of ${expected}`);
}

/** Returns the names of a node's locked accounts, or of all its accounts if none is locked. */
export function accountsOn(accounts: readonly Account[], node: string): { detail: string; locked: boolean } {
  const own = accounts.filter((account) => account.node === node);
  const locked = own.filter((account) => account.locked);
  return { detail: (locked.length > 0 ? locked : own).map(({ name }) => name).join(', '), locked: locked.length > 0 };
}
