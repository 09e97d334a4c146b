import type { Row } from '@synod/messages';
import { allEnded } from '../all-ended';
import type { CollectionReader } from '../collection-reader';
import { naming } from '../field-error';
import { type Layout, recordOf } from '../layout';
import type { Explanation } from '../plans/explain';
import { planOf } from '../plans/planner';
import { explainQuery } from '../queries/execution';
import type { Fields } from '../record-json';
import type { RowView } from '../row-view';
import { type Link, linkCondition, linkOf, linkText, withValues } from '../relations/links';
import { type LinkReader, readLinks } from './read-links';
import { allRelations, INCLUDE_MAX, type Relation, type Selection } from '../relations/relation';
import { checkSingleLink, checkSingleMatch, hasSingleMatch, needsSingleMatch } from '../relations/single-match';

/** Runs `read` on a related collection. The view has the snapshot of the parents (invariant `relations-share-the-snapshot`). */
export type Visit<Target> = <T>(
  target: Target,
  read: (reader: CollectionReader, view: RowView) => Promise<T>,
) => Promise<T>;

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

/** Matches of one link. A count has no rows. */
export interface Related extends LinkReader {
  readonly rows: JoinedRow[];
}

export interface RelationExplanation extends Explanation {
  readonly kind: Relation['kind'];
  readonly collection: string;
  readonly include?: Readonly<Record<string, RelationExplanation>>;
}

/** Reads the related records for one result. */
export class Inclusion<Target> {
  /** Whether the result was refused for its size. */
  isOverfull = false;
  private readonly used = { records: 0, bytes: 0 };

  /** @param layout layout of the collection that was queried */
  constructor(
    private readonly layout: Layout,
    private readonly visit: Visit<Target>,
  ) {}

  /** @throws {SynodError} `invalid-argument` if the related records of all calls exceed `INCLUDE_MAX` */
  async join(selection: Selection<Target>, rows: readonly Row[]): Promise<JoinedRow[]> {
    const parents = rows.map((row) => ({ row, copies: 1, parsed: undefined, related: [] }));
    for (const relation of allRelations(selection)) if (needsSingleMatch(relation)) await this.checkOne(relation);
    await this.joinLevel(this.layout, selection, parents);
    return parents;
  }

  /** Refuses a wrong `one` even if no parent has a link, so that the mistake shows before there is data. */
  private checkOne(relation: Relation<Target>): Promise<void> {
    return this.visit(relation.target, async (reader, view) => {
      if (reader.known !== undefined && hasSingleMatch(relation, reader.known.definition)) return;
      checkSingleMatch(reader.layout, relation, await reader.definition(view));
    });
  }

  private async joinLevel(layout: Layout, { include }: Selection<Target>, parents: JoinedRow[]): Promise<void> {
    const joins = include.map(async (relation, at) => {
      const families = naming(layout.name, () => familiesOf(relation, parents));
      if (families.length === 0) return;
      await this.visit(relation.target, async (reader, view) => {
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
    const query = { ...relation.query, condition: linkCondition(relation, (families[0] as Family).link) };
    let found: Related[] = [];
    return reader.run(view, query, async (scope, plan) => {
      if (needsSingleMatch(relation)) checkSingleMatch(reader.layout, relation, plan.definition);
      // The reader starts again if it has guessed a wrong definition.
      for (const { rows } of found) for (const { row, copies } of rows) this.charge(row, -copies);
      found = families.map((family) => this.receiverOf(relation, family));
      await readLinks(scope, plan, relation, found);
      return found;
    });
  }

  private receiverOf({ name }: Relation, { link, parents }: Family): Related {
    const copies = parents.reduce((sum, parent) => sum + parent.copies, 0);
    const rows: JoinedRow[] = [];
    const add = (row: Row, parsed?: Fields): void => {
      rows.push({ row, copies, parsed, related: [] });
      this.charge(row, copies);
      if (this.used.records > INCLUDE_MAX.records) this.refuse(name, `${INCLUDE_MAX.records}`);
      if (this.used.bytes > INCLUDE_MAX.bytes) this.refuse(name, `${INCLUDE_MAX.bytes >> 20} MiB of`);
    };
    return { link, count: 0, rows, add };
  }

  private charge({ value }: Row, copies: number): void {
    this.used.records += copies;
    this.used.bytes += copies * value.length;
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
    if (needsSingleMatch(relation)) checkSingleLink(relation, link);
    const text = linkText(link);
    const family = families.get(text);
    if (family === undefined) families.set(text, { link, parents: [parent] });
    else family.parents.push(parent);
  }
  return [...families.values()];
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
    const { count = 0, rows = [] } = joined.related[at] ?? {};
    const records = rows.map((row) => joinedRecord(relation, row, observer));
    hidden[relation.name] = whole[relation.name];
    record[relation.name] = { one: records[0] ?? null, many: records, countOf: count }[relation.kind];
  }
  observer?.onJoined(joined.row, record, hidden);
  return record;
}

/** Describes the query that each relation runs for one parent. A text such as `<posts.id>` stands for the parent's value. */
export async function explainRelations<Target>(
  parent: Layout,
  { include }: Selection<Target>,
  visit: Visit<Target>,
): Promise<Pick<RelationExplanation, 'include'>> {
  const entries = include.map((relation) =>
    visit(relation.target, async (reader, view): Promise<[string, RelationExplanation]> => {
      const { layout } = reader;
      const { name, kind, query, fields, parentFields } = relation;
      const values = parentFields.map((field) => [`<${parent.name}.${field}>`]);
      const condition = withValues(query.condition, fields, values);
      const own = await explainQuery(
        view,
        layout,
        planOf(layout, await reader.definition(view), { ...query, condition }),
      );
      return [name, { kind, collection: layout.name, ...own, ...(await explainRelations(layout, relation, visit)) }];
    }),
  );
  return include.length === 0 ? {} : { include: Object.fromEntries(await allEnded(entries)) };
}
