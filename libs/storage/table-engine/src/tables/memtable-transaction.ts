import { type PointReader, STORE_KEY_BYTES_MAX, type StoreTransaction, SynodError } from '@synod/runtime';

/** Transaction that changes the newest memtable directly. */
export class MemtableTransaction implements StoreTransaction {
  private isOpen = true;

  constructor(
    private readonly table: { set(key: Uint8Array, value: Uint8Array | undefined): void },
    private readonly reader: PointReader,
    readonly range: StoreTransaction['range'],
  ) {}

  get(key: Uint8Array): Buffer | undefined {
    this.checkOpen();
    return this.reader.get(key);
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.checkOpen();
    checkKey(key);
    this.table.set(key, value);
  }

  remove(key: Uint8Array): void {
    this.checkOpen();
    checkKey(key);
    this.table.set(key, undefined);
  }

  end(): void {
    this.isOpen = false;
  }

  checkOpen(): void {
    if (!this.isOpen) throw new SynodError('failed-precondition', 'the transaction is over');
  }
}

export function checkKey({ length }: Uint8Array): void {
  if (length === 0 || length > STORE_KEY_BYTES_MAX) {
    throw new SynodError('invalid-argument', `a key takes 1 to ${STORE_KEY_BYTES_MAX} bytes, not ${length}`);
  }
}
