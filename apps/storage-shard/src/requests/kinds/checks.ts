import { checkKey, SCAN_ROWS_MAX, type ScanRange } from '@synod/messages';
import { checkScanBounds } from '@synod/routing';
import { SynodError } from '@synod/runtime';
import type { TxnHandle } from '@synod/two-phase-commit';
import type { RequestHost } from '../../leader/shard-host';
import { keyText, printableKey } from '../../state/rows/key-text';
import type { RequestOf } from '../declaration';

/** @throws {SynodError} `wrong-shard` unless the shard is responsible for the key at `list[index]` */
export function checkOwn({ parts }: RequestHost, key: Buffer, list: string, index: number): void {
  if (parts.owns(key)) return;
  throw new SynodError(
    'wrong-shard',
    `${list}[${index}] ${printableKey(keyText(key))} does not belong to shard ${parts.shard}`,
  );
}

/** @throws {SynodError} `wrong-shard` unless the shard may own a key of the range at `list[index]` */
export function checkOverlap({ parts }: RequestHost, range: ScanRange, list: string, index: number): void {
  if (parts.overlaps(range)) return;
  throw new SynodError(
    'wrong-shard',
    `${list}[${index}] ${printableKey(keyText(range.start))} does not belong to shard ${parts.shard}`,
  );
}

export function checkKeys(keys: readonly Buffer[]): void {
  for (const [index, key] of keys.entries()) checkKey(key, `keys[${index}]`);
}

export function checkPage(request: RequestOf<'scan' | 'list' | 'survey'>): void {
  checkScanBounds(request);
  if (request.limit < 1 || request.limit > SCAN_ROWS_MAX)
    throw new SynodError('invalid-argument', `limit is ${request.limit}: 1 to ${SCAN_ROWS_MAX}`);
}

export function checkAnchor({ parts }: RequestHost, { anchor }: TxnHandle): void {
  if (anchor !== parts.shard)
    throw new SynodError('invalid-argument', `txn.anchor is ${anchor}: this is shard ${parts.shard}`);
}
