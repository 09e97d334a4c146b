import {
  type ComparedField,
  type Condition,
  doubtAbout,
  elementsAt,
  type Fields,
  RecordWork,
  restrictionOf,
  type Search,
  searchOf,
  testsOf,
} from '@synod/records';
import type { Cancel } from '@synod/runtime';
import { type Interval, Intervals } from './intervals';

/** Values of one field under which a condition is filed. Each record that matches the condition meets one of its triggers. */
interface Trigger {
  readonly compared: ComparedField;
  readonly points: readonly string[];
  readonly ranges: readonly Interval[];
}

interface FieldTable<T> {
  readonly compared: ComparedField;
  readonly points: SetsByText<T>;
  readonly ranges: Intervals<Interval & { readonly owner: T }>;
  /** Owner of each trigger in the table. */
  readonly owners: Map<Trigger, T>;
}

/** Number of ranges above which a test is no trigger. Only the exclusion of many values has more, and most records pass it. */
const RANGES_MAX = 16;
/** Number of a field's values above which a record meets all triggers of the field. Each value could otherwise visit all of them. */
const VALUES_MAX = 16_384;

/** Map of sets that keeps no empty set. */
export class SetsByText<T> {
  private readonly sets = new Map<string, Set<T>>();

  get(text: string): ReadonlySet<T> | undefined {
    return this.sets.get(text);
  }

  /** Adds a member to the set of each text. Returns a function that removes it from them. */
  add(texts: Iterable<string>, member: T): Cancel {
    const { sets } = this;
    for (const text of texts) sets.set(text, (sets.get(text) ?? new Set<T>()).add(member));
    return () => {
      for (const text of texts) {
        const set = sets.get(text);
        set?.delete(member);
        if (set?.size === 0) sets.delete(text);
      }
    };
  }
}

/** Finds the conditions that a record may match, without a look at the others. */
export class ConditionLookup<T> {
  private readonly tables = new Map<string, FieldTable<T>>();
  /** Owners of conditions without triggers, such as a lone `contains`. */
  private readonly unfiled = new Set<T>();

  /** Files the only condition of an owner. Returns a function that removes it. */
  add(condition: Condition, owner: T): Cancel {
    const cancels = this.triggersOf(condition)?.map((trigger) => this.file(trigger, owner));
    if (cancels !== undefined) return () => cancels.forEach((cancel) => cancel());
    this.unfiled.add(owner);
    return () => this.unfiled.delete(owner);
  }

  /** Visits the owner of each condition that matches or refuses the record, at least once, and may visit others. */
  search(record: Fields, visit: (owner: T) => void): void {
    for (const owner of this.unfiled) visit(owner);
    const work = new RecordWork(record);
    for (const { compared, points, ranges, owners } of this.tables.values()) {
      const isOpen = (field: string): boolean => work.of(field) > VALUES_MAX || doubtAbout(record, field) !== undefined;
      if ((compared.words ?? [compared.field]).some(isOpen)) {
        for (const owner of owners.values()) visit(owner);
        continue;
      }
      for (const element of elementsAt(record, compared)) {
        for (const owner of points.get(element) ?? []) visit(owner);
        ranges.search(element, ({ owner }) => visit(owner));
      }
    }
  }

  private file(trigger: Trigger, owner: T): Cancel {
    const { compared, points, ranges } = trigger;
    const name = nameOf(compared);
    const table: FieldTable<T> = this.tables.get(name) ?? {
      compared,
      points: new SetsByText(),
      ranges: new Intervals(),
      owners: new Map(),
    };
    this.tables.set(name, table);
    table.owners.set(trigger, owner);
    const removePoints = table.points.add(points, owner);
    const intervals = ranges.map(({ start, end }) => ({ start, end, owner }));
    for (const interval of intervals) table.ranges.add(interval);
    return () => {
      removePoints();
      for (const interval of intervals) table.ranges.delete(interval);
      table.owners.delete(trigger);
      if (table.owners.size === 0) this.tables.delete(name);
    };
  }

  /** Returns undefined if a record with any values may match. */
  private triggersOf(condition: Condition): Trigger[] | undefined {
    if (condition.kind === 'all') return this.leastCrowded(condition.parts.map((part) => this.triggersOf(part)));
    if (condition.kind === 'any') {
      const branches = condition.parts.map((part) => this.triggersOf(part));
      return branches.every((branch) => branch !== undefined) ? branches.flat() : undefined;
    }
    if (condition.kind === 'words') {
      const { column: compared, whole } = searchOf(condition.fields, condition) as Search;
      if (whole.length === 0) return [{ compared, points: [], ranges: compared.restriction.ranges }];
      return this.leastCrowded(whole.map(({ term }) => [{ compared, points: [term], ranges: [] }]));
    }
    return this.leastCrowded(testsOf(condition).map((test) => triggersAt(condition, test)));
  }

  /** Chooses among parts that must all hold. If each user follows `{ status: 'open', owner }`, only the owner tells their queries apart. */
  private leastCrowded(parts: readonly (Trigger[] | undefined)[]): Trigger[] | undefined {
    let best: { triggers: Trigger[] | undefined; crowd: number } = { triggers: undefined, crowd: Infinity };
    for (const triggers of parts) {
      const crowd = triggers?.reduce((most, trigger) => Math.max(most, this.crowdAt(trigger)), 0) ?? Infinity;
      if (crowd < best.crowd) best = { triggers, crowd };
    }
    return best.triggers;
  }

  /** Estimates the number of conditions that a record finds along with a trigger. A range counts one more, because it is wider. */
  private crowdAt({ compared, points, ranges }: Trigger): number {
    const table = this.tables.get(nameOf(compared));
    let crowd = 0;
    for (const point of points) crowd = Math.max(crowd, table?.points.get(point)?.size ?? 0);
    for (const range of ranges) crowd = Math.max(crowd, 1 + (table?.ranges.countOverlaps(range) ?? 0));
    return crowd;
  }
}

function triggersAt(condition: Condition, { field, ignoreCase }: ComparedField): Trigger[] | undefined {
  const compared = { field, ignoreCase };
  const restriction = restrictionOf(condition, compared);
  if (restriction === undefined) return undefined;
  const { kind, ranges } = restriction;
  if (kind === 'points') return [{ compared, points: ranges.map(({ start }) => start), ranges: [] }];
  return ranges.length > RANGES_MAX ? undefined : [{ compared, points: [], ranges }];
}

function nameOf({ field, ignoreCase, words }: ComparedField): string {
  return words === undefined ? `${ignoreCase} ${field}` : JSON.stringify(words);
}
