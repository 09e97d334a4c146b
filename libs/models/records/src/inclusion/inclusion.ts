import type { Row } from '@synod/messages';
import { allEnded } from '../all-ended';
import type { CollectionReader } from '../collection-reader';
import { naming } from '../field-error';
import { type Layout, recordOf } from '../layout';
import type { Relation, Selection } from '../plans/query';
import type { QueryScope } from '../queries/plan-steps';
import type { Goal } from '../queries/step';
import { copyOfStored, type Fields } from '../record-json';
import { type Link, linkCondition, linkOf, linkText } from '../relations/links';
import { allRelations, INCLUDE_MAX, TOTALS } from '../relations/relation';
import { checkSingleLink, checkSingleMatch, hasSingleMatch } from '../relations/single-match';
import type { RowView } from '../row-view';
import type { Aggregation } from '../totals/aggregation';
import { Totals } from '../totals/totals';
import { groupsOf } from './link-groups';
import { goalOf, type LinkReader } from './link-reader';
import { readLinks } from './read-links';

/** Runs `read` on a related collection. The view has the snapshot of the parents (invariant `relations-share-the-snapshot`). */
export type Visit<Target> = <T>(
  target: Target,
  read: (reader: CollectionReader, view: RowView) => Promise<T>,
) => Promise<T>;

/** Reader of the related collections in one snapshot. See `relationsBy`. */
export interface Relations<Target> extends NonNullable<QueryScope['relations']> {
  readonly visit: Visit<Target>;
}

/** Record with its related records. Parents with the same link share them. */
export interface JoinedRow {
  readonly row: Row;
  /** Number of times that the record occurs in the result. */
  readonly copies: number;
  /** The record, if it was parsed and the application does not have it yet. */
  parsed: Fields | undefined;
  /** Matches of each relation; undefined where the record has no link. */
  readonly related: (Related | undefined)[];
}

/** Matches of one link. A count and a total have no rows. */
export interface Related extends LinkReader {
  readonly rows: JoinedRow[];
  /** Present once a total has met a record. */
  totals?: Totals;
}

/** Reads the related records for one result. */
export class Inclusion<Target> {
  /** Whether the result was refused for its size. */
  isOverfull = false;
  private readonly used = { records: 0, bytes: 0 };

  /** @param layout layout of the collection that was queried */
  constructor(
    private readonly layout: Layout,
    private readonly relations: Relations<Target>,
    private readonly bytesMax: number = INCLUDE_MAX.bytes,
  ) {}

  /** @throws {SynodError} `invalid-argument` if the related records of all calls exceed `INCLUDE_MAX` */
  join(selection: Selection<Target>, rows: readonly Row[]): Promise<JoinedRow[]> {
    const parents = rows.map((row) => ({ row, copies: 1, parsed: undefined, related: [] }));
    return this.joinParents(selection, parents);
  }

  /** Does the same for records that may be parsed already. */
  async joinParents(selection: Pick<Selection<Target>, 'include'>, parents: JoinedRow[]): Promise<JoinedRow[]> {
    for (const relation of allRelations(selection)) if (relation.isSingle) await this.checkOne(relation);
    await this.joinLevel(this.layout, selection, parents);
    return parents;
  }

  /** Refuses a wrong `one` even if no parent has a link, so that the mistake shows before there is data. */
  private checkOne(relation: Relation<Target>): Promise<void> {
    return this.relations.visit(relation.target, async (reader, view) => {
      if (reader.known !== undefined && hasSingleMatch(relation, reader.known.definition)) return;
      checkSingleMatch(reader.layout, relation, await reader.definition(view));
    });
  }

  private async joinLevel(
    layout: Layout,
    { include }: Pick<Selection<Target>, 'include'>,
    parents: JoinedRow[],
  ): Promise<void> {
    const joins = include.map(async (relation, at) => {
      const families = naming(layout.name, () => familiesOf(relation, parents));
      if (families.length === 0) return;
      await this.relations.visit(relation.target, async (reader, view) => {
        const found = await this.read(reader, view, relation, families);
        for (const [number, family] of families.entries())
          for (const parent of family.parents) parent.related[at] = found[number];
        if (relation.include.length > 0)
          await this.joinLevel(
            reader.layout,
            relation,
            found.flatMap(({ rows }) => rows),
          );
      });
    });
    await allEnded(joins);
  }

  private read(reader: CollectionReader, view: RowView, relation: Relation, families: Family[]): Promise<Related[]> {
    const { layout } = reader;
    const query = { ...relation.query, condition: linkCondition(relation, (families[0] as Family).link) };
    const own = { records: 0, bytes: 0 };
    const charge = (records: number, bytes: number): void => {
      for (const used of [own, this.used]) {
        used.records += records;
        used.bytes += bytes;
      }
      if (this.used.records > INCLUDE_MAX.records) this.refuse(relation.name, `${INCLUDE_MAX.records}`);
      if (this.used.bytes > this.bytesMax) this.refuse(relation.name, `${this.bytesMax >> 20} MiB of`);
    };
    return reader.run(view, query, async (scope, plan) => {
      if (relation.isSingle) checkSingleMatch(layout, relation, plan.definition);
      // The reader starts again if it has guessed a wrong definition.
      charge(-own.records, -own.bytes);
      const { output } = goalOf(relation);
      const found = families.map((family) => receiverOf(layout, output, family, charge));
      const groups = naming(layout.name, () => groupsOf(layout, plan, relation, found));
      await readLinks({ ...scope, relations: this.relations }, relation, groups);
      return found;
    });
  }

  private refuse(name: string, amount: string): never {
    this.isOverfull = true;
    throw this.layout.error(
      'invalid-argument',
      `the result has over ${amount} included records, at the relation ${JSON.stringify(name)}; ` +
        'give the relation a limit or a select, or read smaller pages',
      { reason: 'too-large' },
    );
  }
}

/** Parents with the same link. */
interface Family {
  readonly link: Link;
  readonly parents: JoinedRow[];
}

function familiesOf(relation: Relation, parents: readonly JoinedRow[]): Family[] {
  const families = new Map<string, Family>();
  for (const parent of parents) {
    const link = linkOf(relation, (parent.parsed ??= recordOf(parent.row)));
    if (link === undefined) continue;
    if (relation.isSingle && relation.kind === 'one') checkSingleLink(relation, link);
    const text = linkText(link);
    const family = families.get(text);
    if (family === undefined) families.set(text, { link, parents: [parent] });
    else family.parents.push(parent);
  }
  return [...families.values()];
}

/** @param charge counts records and bytes of the result, and may throw */
function receiverOf(
  { name }: Layout,
  output: Goal['output'],
  { link, parents }: Family,
  charge: (records: number, bytes: number) => void,
): Related {
  const copies = parents.reduce((sum, parent) => sum + parent.copies, 0);
  const addUp = (add: (totals: Totals) => void): void => {
    const totals = (related.totals ??= new Totals(output as Aggregation));
    const before = totals.bytes;
    naming(name, () => add(totals));
    charge(0, copies * (totals.bytes - before));
  };
  const related: Related = {
    link,
    count: 0,
    rows: [],
    add(row, parsed) {
      if (typeof output === 'object') return addUp((totals) => totals.add(parsed as Fields, row.value.length));
      related.rows.push({ row, copies, parsed, related: [] });
      charge(copies, copies * row.value.length);
    },
    merge: (subtotals) => addUp((totals) => subtotals.forEach((subtotal) => totals.merge(subtotal))),
  };
  return related;
}

/** Functions that get the records of a result, on all levels. */
interface RecordObserver {
  readonly onSelected: (row: Row, record: Fields, select: readonly string[]) => void;
  /** Gets a record that has relations, and the stored value under the name of each relation. */
  readonly onJoined: (row: Row, record: Fields, hidden: Fields) => void;
}

/** Returns a record for the application. It shares no object with any other. */
export function joinedRecord({ select, include }: Selection, joined: JoinedRow, observer?: RecordObserver): Fields {
  const whole = joined.parsed ?? recordOf(joined.row);
  joined.parsed = undefined;
  const selected = select?.filter((field) => Object.hasOwn(whole, field));
  const record = selected ? Object.fromEntries(selected.map((field) => [field, whole[field]])) : whole;
  if (select !== undefined) observer?.onSelected(joined.row, record, select);
  if (include.length === 0) return record;
  const hidden: Fields = {};
  for (const [at, relation] of include.entries()) {
    hidden[relation.name] = whole[relation.name];
    record[relation.name] = valueOf(relation, joined.related[at], observer);
  }
  observer?.onJoined(joined.row, record, hidden);
  return record;
}

/** Returns the results of a record's relations, by their names. */
export function includedValues(include: readonly Relation[], { related }: JoinedRow): Fields {
  return Object.fromEntries(include.map((relation, at) => [relation.name, valueOf(relation, related[at])]));
}

function valueOf(relation: Relation, related: Related | undefined, observer?: RecordObserver): unknown {
  const { kind, paths } = relation;
  const { count = 0, rows = [], totals } = related ?? {};
  const measure = TOTALS[kind];
  if (measure !== undefined) {
    const measured = totals?.result()[0]?.[measure];
    return measured === undefined ? (measure === 'sum' ? 0 : null) : copyOfStored(measured)[paths[0] as string];
  }
  const records = rows.map((row) => joinedRecord(relation, row, observer));
  return kind === 'countOf' ? count : kind === 'many' ? records : (records[0] ?? null);
}
