// A slow, obvious twin of the rules: it computes what a call does to one state of all records.
import { isDeepStrictEqual } from 'node:util';
import type { Check } from '@synod/records';
import {
  type CheckRule,
  CHECKS,
  type Item,
  nameOf,
  parentOf,
  type ReferenceRule,
  REFERENCES,
  type Table,
  tableOf,
} from './tracker';

export interface State {
  readonly items: ReadonlyMap<string, Item>;
  /** State of each stored rule, by its name. */
  readonly rules: ReadonlyMap<string, Check['state']>;
}

/** One write. An update has the key and the new fields, an increment the key and `amounts`, and only an insert has several items. */
export interface Write {
  readonly kind: 'insert' | 'put' | 'update' | 'increment' | 'delete';
  readonly table: Table;
  readonly items: readonly [Item, ...Item[]];
  readonly amounts?: Readonly<Record<string, number>>;
}

/** Writes of one call. A `forgiving` transaction catches the errors of its writes, and goes on. */
export interface Work {
  readonly way: 'alone' | 'transaction' | 'forgiving';
  readonly writes: readonly Write[];
  /** Number of writes at the end that a transaction sends at once. Their order must not matter. */
  readonly concurrentCount?: number;
}

/** New records by name; undefined for a deleted one. */
export type Changes = ReadonlyMap<string, Item | undefined>;

/** Result of a call. If there are refusals, it changes nothing, and may report any of them. */
export interface Effect {
  readonly refusals: readonly string[];
  readonly changes: Changes;
}

export function effectOf(state: State, { way, writes }: Work): Effect {
  const run = new Run(state);
  for (const write of writes) {
    const refusals = run.write(write);
    if (refusals.length > 0 && way !== 'forgiving') return { refusals, changes: new Map() };
  }
  const refusals = run.finalRefusals();
  return { refusals, changes: refusals.length > 0 ? new Map() : run.changes() };
}

/** Returns the names of the records that break a rule. */
export function violationsOf(items: State['items'], rule: CheckRule | ReferenceRule): string[] {
  const breaks = (item: Item): boolean => ('holds' in rule ? !rule.holds(item) : isOrphan(items, rule, item));
  return namesIn(items, rule.table, breaks);
}

/** Returns the names of the records that keep a new rule from being built. */
export function obstaclesOf(items: State['items'], rule: CheckRule | ReferenceRule): string[] {
  const expiring = 'parents' in rule ? namesIn(items, rule.parents, ({ expires }) => expires === true) : [];
  return [...violationsOf(items, rule), ...expiring];
}

function namesIn(items: State['items'], table: Table, matches: (item: Item) => boolean): string[] {
  const names: string[] = [];
  for (const [name, item] of items) if (name.startsWith(table) && matches(item)) names.push(name);
  return names;
}

function isOrphan(items: State['items'], rule: ReferenceRule, item: Item | undefined): boolean {
  const parent = parentOf(rule, item);
  return parent !== undefined && !items.has(parent);
}

class Run {
  private readonly items: Map<string, Item>;
  private readonly checks: readonly CheckRule[];
  private readonly references: readonly ReferenceRule[];
  /** Records that have got another parent. */
  private readonly moved: [ReferenceRule, child: string][] = [];
  private readonly deleted = new Set<string>();
  private readonly touched = new Set<string>();
  private readonly cascadeRefusals: string[] = [];

  constructor(private readonly state: State) {
    const binds = ({ name }: { name: string }): boolean => (state.rules.get(name) ?? 'preparing') !== 'preparing';
    this.items = new Map(state.items);
    this.checks = CHECKS.filter(binds);
    this.references = REFERENCES.filter(binds);
  }

  /** Applies a write, or returns its refusals. */
  write({ kind, table, items, amounts = {} }: Write): string[] {
    const [first] = items;
    const stored = this.items.get(nameOf(table, first));
    if (kind === 'delete') return stored === undefined ? [] : this.delete(nameOf(table, first));
    if (kind === 'insert' && items.some((item) => this.items.has(nameOf(table, item)))) return ['record-exists'];
    if (kind === 'insert' || kind === 'put') return this.store(table, items);
    if (stored === undefined) return ['record-not-found'];
    const sums = Object.entries(amounts).map(([field, amount]) => [field, Number(stored[field]) + amount] as const);
    return this.store(table, [{ ...stored, ...first, ...Object.fromEntries(sums) }]);
  }

  finalRefusals(): string[] {
    if (this.cascadeRefusals.length > 0) return this.cascadeRefusals;
    const missing = this.moved.filter(([rule, child]) => isOrphan(this.items, rule, this.items.get(child)));
    const gone = [...this.deleted].filter((name) => !this.items.has(name));
    const restricting = this.references.filter(
      (rule) => rule.onDelete === 'restrict' && gone.some((parent) => this.childrenOf(rule, parent).length > 0),
    );
    return [
      ...missing.map(([{ name }]) => `parent-missing ${name}`),
      ...restricting.map(({ name }) => `record-referenced ${name}`),
    ];
  }

  changes(): Changes {
    const changed = [...this.touched].filter(
      (name) => !isDeepStrictEqual(this.items.get(name), this.state.items.get(name)),
    );
    return new Map(changed.map((name) => [name, this.items.get(name)]));
  }

  private store(table: Table, items: readonly Item[]): string[] {
    const refusals = this.checks
      .filter((rule) => rule.table === table && !items.every(rule.holds))
      .map(({ name }) => `check-failed ${name}`);
    const mayBeParent = REFERENCES.some(({ name, parents }) => parents === table && this.state.rules.has(name));
    if (mayBeParent && items.some(({ expires }) => expires === true)) refusals.push('record-referenced');
    if (refusals.length > 0) return refusals;
    for (const item of items) {
      const name = nameOf(table, item);
      for (const rule of this.references)
        if (rule.table === table && parentOf(rule, item) !== parentOf(rule, this.items.get(name)))
          this.moved.push([rule, name]);
      this.items.set(name, item);
      this.touched.add(name);
    }
    return [];
  }

  private delete(root: string): string[] {
    const doomed = new Set([root]);
    for (const name of doomed) {
      this.items.delete(name);
      this.deleted.add(name);
      this.touched.add(name);
      for (const rule of this.references)
        if (rule.onDelete === 'cascade') for (const child of this.childrenOf(rule, name)) doomed.add(child);
    }
    const refusals: string[] = [];
    for (const rule of this.references.filter(({ onDelete }) => onDelete === 'setNull')) {
      const children = [...doomed].flatMap((parent) => this.childrenOf(rule, parent));
      const cleared = children.map((child) => ({ ...this.items.get(child), [rule.fields.at(-1) as string]: null }));
      refusals.push(...this.store(rule.table, cleared));
    }
    this.cascadeRefusals.push(...refusals);
    return refusals;
  }

  private childrenOf(rule: ReferenceRule, parent: string): string[] {
    if (tableOf(parent) !== rule.parents) return [];
    return namesIn(this.items, rule.table, (item) => parentOf(rule, item) === parent);
  }
}
