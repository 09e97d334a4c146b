import { type AnyRecord, type Collection, gte, type Synod } from 'synod';
import type { Table } from './tables';

/** Collection with the last serial id of each table. */
const SERIALS = { name: '_serials', indexes: {} } as const;

/** Collections of the tables. Better Auth creates its adapter synchronously, so each is declared at its first use. */
export class Database {
  /** Collections by their declaration. */
  private readonly declared = new Map<string, Promise<Collection>>();

  constructor(
    readonly connection: Promise<Synod>,
    private readonly prefix: string,
  ) {}

  /** Declares a table's collection once. After a failure, the next call tries again. */
  open({ name, indexes }: Pick<Table, 'name' | 'indexes'>): Promise<Collection> {
    const declaration = JSON.stringify([name, indexes]);
    let collection = this.declared.get(declaration);
    if (collection === undefined) {
      collection = this.connection.then((synod) =>
        synod.collection<AnyRecord>(this.prefix + name, { key: ['id'], indexes }),
      );
      this.declared.set(declaration, collection);
      collection.catch(() => this.declared.delete(declaration));
    }
    return collection;
  }

  /**
   * Returns a number that no row of the table has had. Like a sequence of SQL, the counter is outside all transactions, so that they do not
   * conflict. It continues above imported rows.
   */
  async nextSerial(table: Table): Promise<number> {
    const [rows, serials] = await Promise.all([this.open(table), this.open(SERIALS)]);
    const highest = await rows.find({ id: gte(0) }, { sort: { id: 'desc' } }).first();
    const counter = await serials.upsert({ id: table.name }, (before) => ({
      last: Math.max(Number(before?.['last'] ?? 0), Number(highest?.['id'] ?? 0)) + 1,
    }));
    return counter['last'] as number;
  }
}
