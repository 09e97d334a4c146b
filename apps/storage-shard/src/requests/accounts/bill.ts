import type { Account } from '@synod/accounts';
import type { Payer } from './payers';

/**
 * Processor time that is charged for work outside the scheduler's slices, in microseconds. Gets and writes share their messages, log
 * entries and syncs with other callers, so no clock can tell them apart. A write costs its rates at each replica. See decision 0112.
 */
export const RATES = {
  request: 35,
  readRow: 2,
  readByte: 0.003,
  writeRequest: 100,
  writtenRow: 5,
  writtenByte: 0.025,
} as const;

/** Facts of one answered request that all its operations share. One object serves all requests of a node, one after another. */
export class Bill {
  payers: readonly Payer[] = [];
  elapsedUs = 0;
  /** Processor time of the whole request, without the rates for rows and bytes. */
  cpuUs = 0;
  isRefused = false;
  hasFailed = false;
  replicas = 1;
  /** Accounts to which the request has added a conflict. */
  readonly conflicted: Account[] = [];

  /** Charges one of the request's `count` operations as a call, and returns its account. */
  call(key: Buffer, shape: string, index: number, count: number): Account {
    const account = ((this.payers[index] ?? this.payers[0]) as Payer).accountOf(key, shape);
    account.calls++;
    account.cpuUs += this.cpuUs / count;
    account.timeUs += this.elapsedUs;
    if (this.elapsedUs > account.latencyUsMax) account.latencyUsMax = this.elapsedUs;
    if (this.isRefused) account.refusals++;
    if (this.hasFailed) account.failures++;
    return account;
  }

  /** Charges the rows that one of the request's `count` operations has written. */
  write(account: Account, rows: number, bytes: number, count: number): void {
    account.writtenBytes += bytes;
    account.cpuUs += this.replicas * (RATES.writeRequest / count + rows * RATES.writtenRow + bytes * RATES.writtenByte);
  }

  conflict(account: Account): void {
    account.conflicts++;
    this.conflicted.push(account);
  }
}
