import { isDeepStrictEqual } from 'node:util';
import { decodeDefinition, type Definition, DEFINITION, Layout, recordOf, RECORDS } from '@synod/records';
import type { Probes } from '@synod/runtime';
import type { KeyChange } from '@synod/sdk';
import { Broken } from '../broken';
import { type Changes, type State, violationsOf } from './model';
import { CHECKS, collectionOf, type Item, nameOf, OLD_PART, REFERENCES, shapeOf, type Table, TABLES } from './tracker';

/** Commit that has changed records or a definition, with the state after it. */
export interface Commit extends State {
  readonly ts: bigint;
  readonly changes: Changes;
}

const LAYOUTS = TABLES.map((table) => ({ table, layout: new Layout(collectionOf(table)) }));

/** Replays the rows of all collections commit by commit, and checks the state at every timestamp. */
export class RuleReplay {
  /** Common beginning of the keys of all collections. */
  readonly prefix = commonPrefix(LAYOUTS.map(({ layout }) => layout.prefix));
  readonly commits: Commit[] = [{ ts: 0n, items: new Map(), rules: new Map(), changes: new Map() }];
  private readonly definitions = new Map<Table, Definition>();
  /** Name of the record at each key. */
  private readonly names = new Map<string, string>();
  /** Versions at which a ready index or rule has vanished. Only a person's drop removes a ready one. */
  private readonly droppedAt = new Map<string, number>();

  constructor(private readonly probes: Probes) {}

  get last(): Commit {
    return this.commits.at(-1) as Commit;
  }

  /** @param changes whole commits, in their order */
  apply(changes: readonly KeyChange[]): void {
    for (const [ts, rows] of Map.groupBy(changes, ({ version }) => version)) this.commit(ts, rows);
  }

  private commit(ts: bigint, rows: readonly KeyChange[]): void {
    const changes = new Map<string, Item | undefined>();
    let changesDefinition = false;
    for (const { keyBytes, bytes } of rows) {
      const [key, value] = [Buffer.from(keyBytes), bytes && Buffer.from(bytes)];
      const { table, layout } = LAYOUTS.find(
        ({ layout: { prefix } }) => key.indexOf(prefix) === 0,
      ) as (typeof LAYOUTS)[0];
      const place = layout.placeOf(key);
      if (place === DEFINITION) {
        this.define(table, decodeDefinition(table, value as Buffer));
        changesDefinition = true;
      } else if (place.startsWith(RECORDS)) {
        const item = value && (recordOf({ key, value }) as Item);
        if (item !== undefined) this.names.set(table + place, nameOf(table, item));
        const name = this.names.get(table + place) as string;
        // The build of an index writes an expiring record again.
        if (!isDeepStrictEqual(item, this.last.items.get(name))) changes.set(name, item);
      }
    }
    if (changes.size === 0 && !changesDefinition) return;
    const items = new Map(this.last.items);
    for (const [name, item] of changes) {
      if (item === undefined) items.delete(name);
      else items.set(name, item);
    }
    const stored = [...this.definitions.values()].flatMap(({ checks = [], references = [] }) => [
      ...checks,
      ...references,
    ]);
    this.commits.push({ ts, items, rules: new Map(stored.map(({ name, state }) => [name, state])), changes });
    this.checkRules();
  }

  private checkRules(): void {
    const { ts, items, rules, changes } = this.last;
    for (const rule of [...CHECKS, ...REFERENCES]) {
      const state = rules.get(rule.name);
      if (state !== undefined && state !== 'ready' && changes.size > 0)
        this.probes.sometimes(`write-while-rule-is-${state}`);
      const [name] = state === 'ready' ? violationsOf(items, rule) : [];
      if (name === undefined) continue;
      const problem = `at ${ts}, ${name} breaks ${rule.name}: ${JSON.stringify(items.get(name))}`;
      throw new Broken('invariant', 'holds' in rule ? 'checks-hold' : 'no-orphans', problem);
    }
  }

  private define(table: Table, definition: Definition): void {
    const before = this.definitions.get(table);
    this.definitions.set(table, definition);
    const { version = 0, shape } = definition;
    const broken = (problem: string): Broken =>
      new Broken('invariant', 'old-declarations-change-nothing', `at version ${version}, ${table} ${problem}`);
    if (version < (before?.version ?? 0)) throw broken(`has left version ${before?.version}`);
    if (!isDeepStrictEqual(shape, shapeOf(version))) throw broken(`has the shape ${JSON.stringify(shape)}`);
    checkListsChildren(definition);
    const parts = partsOf(definition);
    for (const name of parts.keys())
      if (name === OLD_PART || this.droppedAt.get(name) === version) throw broken(`has got ${name}`);
    for (const [name, state] of before ? partsOf(before) : [])
      if (state === 'ready' && !parts.has(name)) this.droppedAt.set(name, version);
  }
}

/** Checks that a deletion can find all children of each reference that binds the writers. */
function checkListsChildren({ key, indexes, references = [] }: Definition): void {
  const lists = [key, ...indexes.filter(({ state }) => state === 'ready').map(({ fields }) => fields)];
  for (const { name, fields, state } of references)
    if (state !== 'preparing' && !lists.some((list) => fields.every((field, at) => list[at] === field)))
      throw new Broken('invariant', 'no-orphans', `${name} is ${state}, but no ready index lists its children`);
}

/** Returns the states of the declared indexes and rules. */
function partsOf({ indexes, checks = [], references = [] }: Definition): Map<string, string> {
  const declared = [...indexes, ...checks, ...references].filter(({ name }) => !name.includes(':'));
  return new Map(declared.map(({ name, state }) => [name, state]));
}

function commonPrefix(keys: readonly Buffer[]): Buffer {
  const first = keys[0] as Buffer;
  return first.subarray(
    0,
    first.findIndex((byte, at) => keys.some((key) => key[at] !== byte)),
  );
}
