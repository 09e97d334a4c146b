import { decodeText } from '@synod/runtime';
import type { SideFile } from '../api/context';
import type { PackedFile } from './packed-files';
import { badInput } from '../attempt/failure';
import { shown } from '../values/shown';

/** Side file as user code sees it. A fault of the file fails the job, so that no record is blamed or skipped for it. */
export class LoadedSideFile implements SideFile {
  readonly bytes: Uint8Array;
  private decoded: string | undefined;
  private readonly indexes = new Map<string, ReadonlyMap<string, unknown>>();

  /** @param parsed records of the file, or the reason why it has none */
  constructor(
    private readonly file: PackedFile,
    private readonly parsed: readonly unknown[] | Error,
  ) {
    this.bytes = file.content;
  }

  get text(): string {
    try {
      return (this.decoded ??= decodeText(this.bytes, this.file.fileName));
    } catch (error) {
      throw this.fault((error as Error).message);
    }
  }

  records<Data>(): readonly Data[] {
    if (!Array.isArray(this.parsed)) throw this.fault((this.parsed as Error).message);
    return this.parsed as readonly Data[];
  }

  by<Data>(field: string): ReadonlyMap<string, Data> {
    if (!this.indexes.has(field)) this.indexes.set(field, this.index(field));
    return this.indexes.get(field) as ReadonlyMap<string, Data>;
  }

  private index(field: string): ReadonlyMap<string, unknown> {
    const index = new Map<string, unknown>();
    for (const record of this.records<Partial<Record<string, string | number | bigint | null>> | null>()) {
      const value = record?.[field];
      if (value === undefined || typeof value === 'object')
        throw this.fault(`${shown(record)} has no text or number in the field ${shown(field)}`);
      if (index.has(String(value))) throw this.fault(`two records have ${shown(value)} in the field ${shown(field)}`);
      index.set(String(value), record);
    }
    return index;
  }

  private fault(problem: string): Error {
    return badInput(`the side file ${this.file.name} is unusable: ${problem}`);
  }
}
