// The collections of the area `rules`. Each rule stands here once for the product, and once as plain code for the checkers.
//
//   teams <-- users <-- tasks <-- notes --> labels      a team also names its lead, and a task its team and a parent task
import { anyOf, gte, lte, not, ref } from '@synod/sdk';

export const KEYS = { teams: ['id'], users: ['team', 'id'], tasks: ['id'], labels: ['id'], notes: ['id'] } as const;
export type Table = keyof typeof KEYS;
export const TABLES = Object.keys(KEYS) as Table[];

/** Record of any collection. `by` names the call that has written it, and `expires` says whether it has a deadline. */
export type Item = Readonly<Record<string, number | string | boolean | null>>;

export interface CheckRule {
  readonly name: string;
  readonly table: Table;
  readonly condition: object;
  readonly holds: (item: Item) => boolean;
}

export interface ReferenceRule {
  readonly name: string;
  readonly table: Table;
  readonly parents: Table;
  /** Fields of the child, in the order of the parent's key. `setNull` clears the last. */
  readonly fields: readonly string[];
  readonly onDelete: 'restrict' | 'cascade' | 'setNull';
}

export const CHECKS: readonly CheckRule[] = [
  { name: 'notNegative', table: 'tasks', condition: { points: gte(0) }, holds: ({ points }) => Number(points) >= 0 },
  // This check fails some cascades halfway, when `setNull` clears the owner.
  {
    name: 'urgentHasOwner',
    table: 'tasks',
    condition: anyOf({ urgent: false }, { owner: not(null) }),
    holds: ({ urgent, owner }) => urgent === false || owner !== null,
  },
  { name: 'fewPoints', table: 'notes', condition: { points: lte(3) }, holds: ({ points }) => Number(points) <= 3 },
];

export const REFERENCES: readonly ReferenceRule[] = [
  { name: 'lead', table: 'teams', parents: 'users', fields: ['id', 'lead'], onDelete: 'cascade' },
  { name: 'member', table: 'users', parents: 'teams', fields: ['team'], onDelete: 'cascade' },
  { name: 'team', table: 'tasks', parents: 'teams', fields: ['team'], onDelete: 'cascade' },
  { name: 'owner', table: 'tasks', parents: 'users', fields: ['team', 'owner'], onDelete: 'setNull' },
  { name: 'parent', table: 'tasks', parents: 'tasks', fields: ['parent'], onDelete: 'cascade' },
  { name: 'task', table: 'notes', parents: 'tasks', fields: ['task'], onDelete: 'restrict' },
  { name: 'label', table: 'notes', parents: 'labels', fields: ['label'], onDelete: 'restrict' },
];

/** Declared indexes that list children. The other references use the key, or a hidden index. */
export const INDEXES: Readonly<Partial<Record<Table, Record<string, string[]>>>> = {
  tasks: { byOwner: ['team', 'owner'], byTeam: ['team', 'points'] },
  notes: { byTask: ['task', 'points'] },
};

/** Version of the release whose processes keep restarting. The collections begin with a higher one. */
export const OLD_VERSION = 1;
/** Name of the index and of the check that only the old release declares. */
export const OLD_PART = 'old';

export function collectionOf(table: Table): string {
  return `tracker.${table}`;
}

/** Returns the name by which the checkers know a record. */
export function nameOf(table: Table, item: Item): string {
  return [table, ...KEYS[table].map((field) => item[field])].join('/');
}

export function tableOf(name: string): Table {
  return name.slice(0, name.indexOf('/')) as Table;
}

export function keyOf(table: Table, item: Item): Item {
  return Object.fromEntries(KEYS[table].map((field) => [field, item[field] ?? null]));
}

/** Returns the name of a record's parent; undefined if it refers to nothing. */
export function parentOf({ parents, fields }: ReferenceRule, item: Item | undefined): string | undefined {
  const values = fields.map((field) => item?.[field] ?? null);
  return values.includes(null) ? undefined : [parents, ...values].join('/');
}

/** Returns a shape that every record fits, and that tells which version has declared it. */
export function shapeOf(version: number): Record<string, unknown> {
  return { type: 'object', properties: { by: { type: 'string', maxLength: 100 + version } } };
}

/** Returns the declaration of a release with all rules. */
export function declarationOf(table: Table, version: number): { key: readonly string[] } & Record<string, unknown> {
  const references = REFERENCES.filter((rule) => rule.table === table).map(({ name, parents, fields, onDelete }) => {
    const on = Object.fromEntries(KEYS[parents].map((field, at) => [field, fields[at] as string]));
    const clear = onDelete === 'setNull' ? fields.slice(-1) : undefined;
    return [name, ref(collectionOf(parents), on, { onDelete, clear })] as const;
  });
  const checks = CHECKS.filter((rule) => rule.table === table).map(({ name, condition }) => [name, condition] as const);
  const isOld = version === OLD_VERSION;
  return {
    key: KEYS[table],
    version,
    shape: shapeOf(version),
    indexes: { ...INDEXES[table], ...(isOld && { [OLD_PART]: ['by'] }) },
    checks: { ...Object.fromEntries(checks), ...(isOld && { [OLD_PART]: { id: gte(0) } }) },
    references: Object.fromEntries(references),
  };
}
