import { SynodError } from '@synod/runtime';
import type { TxnHandle } from '@synod/two-phase-commit';

/** Error for a transaction that may or may not have committed. `StoreClient.outcome` returns the final result. */
export class OutcomeUnknownError extends SynodError {
  constructor(
    readonly txn: TxnHandle,
    readonly attempt: number,
    cause: unknown,
  ) {
    const why = cause instanceof Error ? cause.message : String(cause);
    super(
      'outcome-unknown',
      `transaction ${formatHandle(txn)}, attempt ${attempt}, may or may not have committed: ${why}`,
      {
        cause,
      },
    );
    this.name = 'OutcomeUnknownError';
  }
}

/** Formats a transaction handle as text: `txn_id@anchor`. */
export function formatHandle(txn: TxnHandle): string {
  return `${txn.id}@${txn.anchor}`;
}

/**
 * Parses a transaction handle of the form `txn_id@anchor`.
 * @throws {SynodError} `invalid-argument` if the text has another form
 */
export function parseHandle(text: string): TxnHandle {
  const match = /^([0-9a-f]{32})@(\d{1,5})$/.exec(text);
  if (match === null) {
    throw new SynodError(
      'invalid-argument',
      `${JSON.stringify(text)} is not a transaction handle: <32 hex digits>@<shard>`,
    );
  }
  return { id: match[1] as string, anchor: Number(match[2]) };
}
