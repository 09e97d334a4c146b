// Random queries across three collections, each with the SQL that means the same.
import { DatabaseSync } from 'node:sqlite';
import {
  allOf,
  anyOf,
  type AnyRecord,
  type Collection,
  countOf,
  gte,
  has,
  many,
  maxOf,
  minOf,
  not,
  one,
  type QueryCondition,
  type Relation,
  sumOf,
} from '@synod/sdk';
import type { Draws } from '@synod/simulation';

export const TABLES = ['customers', 'orders', 'products'] as const;
export type Table = (typeof TABLES)[number];

/** Part of a query in both languages. */
export interface Twin<Part> {
  readonly part: Part;
  readonly sql: string;
}

export interface JoinQuery {
  readonly table: Table;
  readonly condition: Twin<QueryCondition<AnyRecord>>;
  readonly include: Record<string, Relation>;
  readonly sort: Record<string, 'asc' | 'desc'>;
  /** Query for `tenant`, `id` and `value`, which is the result of the included relation, in the order of `sort`. */
  readonly sql: string;
}

interface Join {
  readonly table: Table;
  readonly on: Record<string, string>;
  readonly kind: 'one' | 'many';
}

const INDEXES = [['tenant', 'ref'], ['ref', 'n'], ['refs'], ['kind'], ['n'], ['kind', 'tenant', 'ref']];
/** Joins by whole keys, by repeated values, and through an array on either side. Every record has the same fields. */
const JOINS: readonly Omit<Join, 'table'>[] = [
  { on: { tenant: 'tenant', id: 'ref' }, kind: 'one' },
  { on: { ref: 'id', tenant: 'tenant' }, kind: 'many' },
  { on: { ref: 'id' }, kind: 'many' },
  { on: { id: 'refs' }, kind: 'many' },
  { on: { refs: 'id' }, kind: 'many' },
  { on: { refs: 'refs', kind: 'kind' }, kind: 'many' },
];
const IDS = 14;

export class RandomJoins {
  readonly database = new DatabaseSync(':memory:');
  private aliasCount = 0;

  constructor(
    private readonly draws: Draws,
    readonly collections: Readonly<Record<Table, Collection>>,
  ) {
    for (const table of TABLES)
      this.database.exec(`CREATE TABLE ${table} (tenant, id, ref, refs, kind, n, PRIMARY KEY (tenant, id))`);
  }

  static indexes(draws: Draws): Record<string, string[]> {
    return Object.fromEntries(INDEXES.flatMap((fields, at) => (draws.chance(1, 2) ? [[`by${at}`, fields]] : [])));
  }

  /** Returns a record, and stores it in SQLite. */
  put(table: Table, tenant = this.pick(['a', 'b']), id = this.draws.below(IDS)): AnyRecord {
    const ref = this.orNull(this.draws.below(IDS + 2));
    const refs = Array.from({ length: this.draws.below(4) }, () => this.draws.below(IDS + 2));
    const [kind, n] = [this.orNull(this.pick(['x', 'y', 'z'])), this.orNull(this.draws.below(9) - 3)];
    const insert = this.database.prepare(`INSERT OR REPLACE INTO ${table} VALUES (?, ?, ?, ?, ?, ?)`);
    insert.run(tenant, id, ref, JSON.stringify(refs), kind, n);
    return { tenant, id, ref, refs, kind, n };
  }

  fill(table: Table): AnyRecord[] {
    return ['a', 'b'].flatMap((tenant) => Array.from({ length: IDS }, (_, id) => this.put(table, tenant, id)));
  }

  rows(sql: string): AnyRecord[] {
    return this.database
      .prepare(sql)
      .all()
      .map((row) => ({ ...row }));
  }

  query(): JoinQuery {
    const table = this.pick(TABLES);
    const condition = this.topCondition();
    const { part: value, sql: valueSql, path } = this.value();
    const direction = this.pick(['asc', 'desc'] as const);
    const fields = this.pick([[path], ['kind', path], ['n'], ['ref'], ['tenant', 'id']]);
    const order = [...fields, 'tenant', 'id'].map((field) => `${field === path ? 'value' : `p.${field}`} ${direction}`);
    return {
      table,
      condition,
      include: { value },
      sort: Object.fromEntries(fields.map((field) => [field, direction])),
      sql: `SELECT tenant, id, ${valueSql} AS value FROM ${table} p WHERE ${condition.sql} ORDER BY ${order.join()}`,
    };
  }

  pick<T>(items: readonly T[]): T {
    return items[this.draws.below(items.length)] as T;
  }

  /** Mostly has one `has` that every match needs, because only that one can lead. */
  private topCondition(): JoinQuery['condition'] {
    if (this.draws.chance(1, 4)) return this.condition('p', 2);
    const first = this.has('p', 2, this.pick([undefined, 'related', 'related', 'parent'] as const));
    const other = this.condition('p', this.draws.below(2));
    return this.draws.chance(1, 3)
      ? first
      : { part: allOf(other.part, first.part), sql: `${other.sql} AND ${first.sql}` };
  }

  private condition(alias: string, depth: number): JoinQuery['condition'] {
    const form = depth === 0 ? 'field' : this.pick(['field', 'has', 'has', 'not', 'allOf', 'anyOf'] as const);
    if (form === 'field') return this.comparison(alias);
    if (form === 'has') return this.has(alias, depth);
    const first = this.draws.chance(1, 2) ? this.has(alias, depth) : this.condition(alias, depth - 1);
    if (form === 'not') return { part: not(first.part), sql: `NOT (${first.sql})` };
    const second = this.condition(alias, depth - 1);
    return form === 'allOf'
      ? { part: allOf(first.part, second.part), sql: `(${first.sql} AND ${second.sql})` }
      : { part: anyOf(second.part, first.part), sql: `(${first.sql} OR ${second.sql})` };
  }

  private comparison(alias: string): JoinQuery['condition'] {
    const [kind, n] = [this.pick(['x', 'y', 'z']), this.draws.below(6) - 3];
    return this.pick<JoinQuery['condition']>([
      { part: {}, sql: '1' },
      { part: { tenant: 'a' }, sql: `${alias}.tenant = 'a'` },
      { part: { kind }, sql: `${alias}.kind IS '${kind}'` },
      { part: { kind: not(kind) }, sql: `${alias}.kind IS NOT '${kind}'` },
      { part: { n: gte(n) }, sql: `coalesce(${alias}.n >= ${n}, 0)` },
    ]);
  }

  private has(alias: string, depth: number, lead?: 'parent' | 'related'): JoinQuery['condition'] {
    const { join, options, from } = this.join(alias, depth - 1, this.pick(JOINS));
    const relation = (join.kind === 'one' ? one : many)(this.collections[join.table], join.on, options);
    return { part: has(relation, { lead }), sql: `EXISTS (SELECT 1 ${from})` };
  }

  /** Returns a relation with one value, and the path by which a sort names it. */
  private value(): Twin<Relation> & { readonly path: string } {
    const kind = this.pick(['one', 'count', 'sum', 'min', 'max'] as const);
    const shape = kind === 'one' ? (JOINS[0] as Join) : this.pick(JOINS);
    const { join, options, from, alias } = this.join('p', this.draws.below(2), shape);
    const related = this.collections[join.table];
    if (kind === 'one')
      return { part: one(related, join.on, options), sql: `(SELECT ${alias}.n ${from})`, path: 'value.n' };
    if (kind === 'count')
      return { part: countOf(related, join.on, options), sql: `(SELECT count(*) ${from})`, path: 'value' };
    const total = `(SELECT ${kind}(${alias}.n) ${from})`;
    const part = ({ sum: sumOf, min: minOf, max: maxOf }[kind] as typeof minOf)(related, join.on, 'n', options);
    return { part, sql: kind === 'sum' ? `coalesce(${total}, 0)` : total, path: 'value' };
  }

  private join(
    parent: string,
    depth: number,
    shape: Omit<Join, 'table'>,
  ): { join: Join; options: { where: QueryCondition<AnyRecord>; across: string[] }; from: string; alias: string } {
    const join = { ...shape, table: this.pick(TABLES) };
    const alias = `r${this.aliasCount++}`;
    const where = this.condition(alias, depth);
    const valuesOf = (table: string, field: string): string =>
      field === 'refs'
        ? `SELECT value FROM json_each(${table}.refs)`
        : `SELECT ${table}.${field} WHERE ${table}.${field} NOT NULL`;
    const equal = Object.entries(join.on).map(
      ([field, own]) => `EXISTS (${valuesOf(alias, field)} INTERSECT ${valuesOf(parent, own)})`,
    );
    const from = `FROM ${join.table} ${alias} WHERE ${[...equal, where.sql].join(' AND ')}`;
    return { join, options: { where: where.part, across: ['tenant'] }, from, alias };
  }

  private orNull<T>(value: T): T | null {
    return this.draws.chance(1, 6) ? null : value;
  }
}
