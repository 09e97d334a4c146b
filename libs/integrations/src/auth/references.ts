// The cluster keeps most references of Better Auth's schema. The adapter keeps the others, in the transaction of each write: those to a column
// other than `id`, and those that the cluster has refused (database.ts). It also applies `set default`, which the cluster lacks.
import { type AnyRecord, SynodError } from 'synod';
import { type Condition, conditionOf } from './conditions';
import type { Database } from './database';
import type { Reference, Table } from './tables';

/** Calls of one transaction. */
interface RowCalls {
  find(table: Table, condition: Condition, limit: number): Promise<AnyRecord[]>;
  set(table: Table, condition: Condition, valuesOf: () => AnyRecord): Promise<unknown>;
  delete(table: Table, id: unknown): Promise<unknown>;
}

/** State of one deletion with its cascades. */
interface Removal {
  /** Rows that it has reached. Rows may refer to each other in a circle. */
  readonly seen: Set<string>;
  /** Work that waits until all cascades have ended, because these may delete the rows in question. */
  readonly last: (() => Promise<unknown>)[];
}

export class References {
  constructor(
    private readonly database: Database,
    private readonly rows: RowCalls,
  ) {}

  /** Returns the references that the cluster does not keep. */
  async unkept(references: readonly Reference[]): Promise<Reference[]> {
    const kept = await Promise.all(references.map((reference) => this.database.keeps(reference)));
    return references.filter((_, at) => kept[at] === false);
  }

  /** Reports whether an update of a table's row needs `checkUpdate`. */
  async concernUpdatesOf({ references, referrers }: Table): Promise<boolean> {
    return referrers.some(({ target }) => target !== 'id') || (await this.unkept(references)).length > 0;
  }

  /** @throws {SynodError} `failed-precondition` if a row names a parent that is missing */
  async checkParents(references: readonly Reference[], row: AnyRecord): Promise<void> {
    for (const { name, table, column, parent, target } of references) {
      const value = row[column] ?? null;
      if (value === null || (parent === table && value === row[target])) continue;
      if ((await this.rows.find(parent, among(parent, target, [value]), 1)).length > 0) continue;
      throw new SynodError('failed-precondition', `${table.name}.${column} names no row of ${parent.name}`, {
        reason: 'parent-missing',
        rule: name,
      });
    }
  }

  /** @throws {SynodError} `failed-precondition` if new values name a missing parent, or take away a value that a child names */
  async checkUpdate(table: Table, row: AnyRecord, values: AnyRecord): Promise<void> {
    const changes = (column: string): boolean => values[column] !== undefined && values[column] !== row[column];
    const changed = table.references.filter(({ column }) => changes(column));
    await this.checkParents(await this.unkept(changed), { ...row, ...values });
    for (const reference of table.referrers) if (changes(reference.target)) await this.checkNoChild(reference, [row]);
  }

  /** Deletes rows, and applies `onDelete` to their children. Returns the rows. */
  async remove(table: Table, rows: readonly AnyRecord[]): Promise<readonly AnyRecord[]> {
    const removal: Removal = { seen: new Set(), last: [] };
    await this.removeWithChildren(table, rows, removal);
    for (const work of removal.last) await work();
    return rows;
  }

  /** Begins with the children. After a cascade of the cluster, their own children could no longer be found. */
  private async removeWithChildren(table: Table, found: readonly AnyRecord[], removal: Removal): Promise<void> {
    const nameOf = ({ id }: AnyRecord): string => JSON.stringify([table.name, id]);
    const rows = found.filter((row) => !removal.seen.has(nameOf(row)));
    if (rows.length === 0) return;
    for (const row of rows) removal.seen.add(nameOf(row));
    for (const reference of table.referrers) {
      if (!(await this.needsAdapter(reference))) continue;
      const { table: other, column, onDelete, defaultOf } = reference;
      const children = childrenOf(reference, rows);
      if (onDelete === 'cascade')
        await this.removeWithChildren(other, await this.rows.find(other, children, Infinity), removal);
      else if (onDelete === 'set null' || onDelete === 'set default')
        removal.last.push(() =>
          this.rows.set(other, children, () => ({ [column]: onDelete === 'set null' ? null : defaultOf() })),
        );
      else removal.last.push(() => this.checkNoChild(reference, rows));
    }
    await Promise.all(rows.map(({ id }) => this.rows.delete(table, id)));
  }

  /** Reports whether the cluster alone would miss a part of what a deletion does through a reference, at any depth. */
  private async needsAdapter(first: Reference): Promise<boolean> {
    // A set visits each reference once, also those that are added during the loop.
    const reached = new Set([first]);
    for (const reference of reached) {
      if (reference.onDelete === 'set default' || !(await this.database.keeps(reference))) return true;
      if (reference.onDelete === 'cascade') for (const next of reference.table.referrers) reached.add(next);
    }
    return false;
  }

  private async checkNoChild(reference: Reference, rows: readonly AnyRecord[]): Promise<void> {
    const { name, table, column, parent } = reference;
    if ((await this.rows.find(table, childrenOf(reference, rows), 1)).length === 0) return;
    throw new SynodError('failed-precondition', `${table.name}.${column} still refers to a row of ${parent.name}`, {
      reason: 'record-referenced',
      rule: name,
    });
  }
}

function childrenOf({ table, column, target }: Reference, parents: readonly AnyRecord[]): Condition {
  return among(
    table,
    column,
    parents.flatMap((row) => row[target] ?? []),
  );
}

function among(table: Table, field: string, values: readonly unknown[]): Condition {
  return conditionOf(table, [{ field, operator: 'in', value: values }]);
}
