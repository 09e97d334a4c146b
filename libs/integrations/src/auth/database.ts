import { type AnyRecord, type Collection, gte, ref, type Synod, SynodError } from 'synod';
import type { Reference, Table } from './tables';

/** Collection of a table. */
interface Declared {
  readonly collection: Collection;
  /** Names of the references that the cluster keeps. */
  readonly kept: ReadonlySet<string>;
}

/** Collection with the last serial id of each table. */
const SERIALS = { name: '_serials', indexes: {} } as const;
/** Values of `onDelete` that the cluster has too. It restricts for all others, so the adapter must apply `set default` first. */
const ON_DELETE: Readonly<Record<string, 'cascade' | 'setNull'>> = { cascade: 'cascade', 'set null': 'setNull' };

/** Collections of the tables. Better Auth creates its adapter synchronously, so each is declared at its first use. */
export class Database {
  /** Collections by their declaration. */
  private readonly declared = new Map<string, Promise<Declared>>();

  constructor(
    readonly connection: Promise<Synod>,
    private readonly prefix: string,
  ) {}

  async open(table: Table): Promise<Collection> {
    return (await this.declare(table, table.references)).collection;
  }

  /** Reports whether the cluster keeps a reference. The adapter keeps the others. */
  async keeps({ table, name }: Reference): Promise<boolean> {
    return (await this.declare(table, table.references)).kept.has(name);
  }

  /**
   * Returns a number that no row of the table has had. Like a sequence of SQL, the counter is outside all transactions, so that they do not
   * conflict. It continues above imported rows.
   */
  async nextSerial(table: Table): Promise<number> {
    const [rows, { collection: serials }] = await Promise.all([this.open(table), this.declare(SERIALS, [])]);
    const highest = await rows.find({ id: gte(0) }, { sort: { id: 'desc' } }).first();
    const counter = await serials.upsert({ id: table.name }, (before) => ({
      last: Math.max(Number(before?.['last'] ?? 0), Number(highest?.['id'] ?? 0)) + 1,
    }));
    return counter['last'] as number;
  }

  /** Declares a table's collection once. After a failure, the next call tries again. */
  private declare(table: Pick<Table, 'name' | 'indexes'>, references: readonly Reference[]): Promise<Declared> {
    const toKeys = references.filter(({ target }) => target === 'id');
    const links = toKeys.map(({ column, parent, onDelete }) => [column, parent.name, onDelete]);
    const declaration = JSON.stringify([table.name, table.indexes, links]);
    let declared = this.declared.get(declaration);
    if (declared === undefined) {
      declared = this.declareAfterParents(table, toKeys);
      this.declared.set(declaration, declared);
      declared.catch(() => this.declared.delete(declaration));
    }
    return declared;
  }

  /** Leaves out each reference that the cluster refuses: during an upgrade, for an orphan, or because an operator has dropped it. */
  private async declareAfterParents(
    { name, indexes }: Pick<Table, 'name' | 'indexes'>,
    wanted: readonly Reference[],
  ): Promise<Declared> {
    const synod = await this.connection;
    // The parents come without their own references, because tables may refer to each other.
    await Promise.all(wanted.map(({ parent }) => this.declare(parent, [])));
    for (let rest = wanted; ;) {
      const references = Object.fromEntries(rest.map((each) => [each.name, this.declarationOf(each)]));
      try {
        const collection = await synod.collection<AnyRecord>(this.prefix + name, { key: ['id'], indexes, references });
        return { collection, kept: new Set(Object.keys(references)) };
      } catch (error) {
        const isRefusal = error instanceof SynodError && error.kind === 'failed-precondition';
        // A stored reference with another `onDelete` would go on deleting by the former schema.
        if (!isRefusal || rest.length === 0 || error.details.reason === 'declaration-differs') throw error;
        const others = rest.filter((each) => each.name !== error.details.rule);
        rest = others.length < rest.length ? others : [];
      }
    }
  }

  private declarationOf({ parent, column, onDelete }: Reference): ReturnType<typeof ref> {
    return ref(this.prefix + parent.name, { id: column }, { onDelete: ON_DELETE[onDelete] ?? 'restrict' });
  }
}
