// Random records, indexes and conditions, with the answers of a plain array. The model shares no code with the product's encoding.
import {
  allOf,
  anyOf,
  type AnyRecord,
  between,
  contains,
  equals,
  gt,
  gte,
  lt,
  lte,
  not,
  oneOf,
  startsWith,
} from '@synod/sdk';
import type { Draws } from '@synod/simulation';

/** Condition for the SDK, and the same as a function. */
export interface Question {
  readonly condition: never;
  readonly holds: (record: AnyRecord) => boolean;
  readonly text: string;
}

export type Sort = Readonly<Record<string, 'asc' | 'desc'>>;

const TEXTS = ['', 'A', 'AB', 'a', 'a\0', 'aB', 'ab', 'É', 'é', '😀'];
const NUMBERS = [-2.5, ...Array.from({ length: 30 }, (_, at) => at)];
const TYPES: readonly (readonly unknown[])[] = [
  [null],
  [false, true],
  NUMBERS,
  [-256n, 1n],
  [new Date(-1), new Date(5)],
  TEXTS,
  [Uint8Array.of(0), Uint8Array.of(255)],
];
const ORDERED = TYPES.flat();
/** Values of each field. `tags` is mostly an array. */
const DOMAINS: Readonly<Record<string, readonly unknown[]>> = {
  team: ['A', 'a', 'ab'],
  id: NUMBERS,
  state: [null, 0, 1, 2],
  name: [null, ...TEXTS],
  'in.side': TYPES.flatMap((type) => type.slice(0, 2)),
  tags: [null, 'A', 'a', 'aB', 'ab', 'é'],
  code: [null, ...NUMBERS],
};
const FIELDS = Object.keys(DOMAINS);
export const KEY = ['team', 'id'];

export function rankOf(value: unknown): number {
  return ORDERED.indexOf(value);
}

export function valuesOf(record: AnyRecord, field: string): unknown[] {
  const value = (field === 'in.side' ? (record['in'] as AnyRecord | undefined)?.['side'] : record[field]) ?? null;
  return Array.isArray(value) ? (value.length > 0 ? value : [null]) : [value];
}

/** Sorts as a query does whose condition says nothing about a sorted array. */
export function sorted(records: readonly AnyRecord[], sort: Sort): AnyRecord[] {
  const given = Object.entries(sort);
  const order = [...given, ...KEY.map((field) => [field, given.at(-1)?.[1]] as const)];
  const lowest = (record: AnyRecord, field: string): number => Math.min(...valuesOf(record, field).map(rankOf));
  return records.toSorted(
    (a, b) =>
      order
        .map(([field, direction]) => (lowest(a, field) - lowest(b, field)) * (direction === 'desc' ? -1 : 1))
        .find(Boolean) ?? 0,
  );
}

export class RandomQueries {
  readonly indexes: Record<string, never> = {};
  private readonly shapes: { readonly fields: string[]; readonly where?: Question | undefined }[] = [{ fields: KEY }];
  /** Fields that have bounds in the present condition. Further bounds would join them. */
  private readonly bounded = new Set<string>();

  constructor(private readonly draws: Draws) {
    for (let at = draws.below(6); at > 0; at--) {
      const fields = this.some(FIELDS, 1 + draws.below(3));
      this.bounded.add('tags').add('in.side');
      const where = draws.chance(1, 5) ? this.onField(this.pick(FIELDS), 1) : undefined;
      const options = { unique: fields.includes('code'), ...(draws.chance(1, 4) && { ignoreCase: true }) };
      this.indexes[`i${at}`] = { fields, ...options, ...(where && { where: where.condition }) } as never;
      this.shapes.push({ fields, where });
    }
  }

  /** Returns the record with a number below 90. Its key and its unique `code` follow from that number. */
  record(number: number): AnyRecord {
    const { draws } = this;
    const tags = draws.chance(1, 5)
      ? this.value('tags')
      : Array.from({ length: draws.below(4) }, () => this.value('tags'));
    const optional = Object.entries({
      state: this.value('state'),
      name: this.value('name'),
      in: { side: this.value('in.side') },
      tags,
    });
    return {
      team: DOMAINS['team']?.[number % 3],
      id: Math.floor(number / 3),
      code: number < 30 ? (7 * number) % 30 : null,
      ...Object.fromEntries(optional.filter(() => draws.chance(9, 10))),
    };
  }

  /** Returns a query. Most follow the shape of an index, because few random ones would use any. */
  query(): Question & { readonly sort: Sort } {
    const { draws } = this;
    this.bounded.clear();
    const branches = Array.from({ length: draws.chance(1, 3) ? 2 + draws.below(2) : 1 }, () => this.alongIndex());
    const union = joined('any', branches);
    const question = draws.chance(1, 3) ? joined('all', [union, this.tree(2)]) : union;
    const fields = [
      ...this.pick(branches).rest.slice(0, draws.below(4)),
      ...this.some(FIELDS, Number(draws.chance(1, 3))),
    ];
    const direction = (): 'asc' | 'desc' => this.pick(['asc', 'desc'] as const);
    const usual = direction();
    return {
      ...question,
      sort: Object.fromEntries(fields.map((field) => [field, draws.chance(1, 5) ? direction() : usual])),
    };
  }

  private alongIndex(): Question & { readonly rest: string[] } {
    const { draws } = this;
    const { fields, where } = this.pick(this.shapes);
    const count = draws.below(fields.length + 1);
    const parts = fields.slice(0, count).map((field) => withField(field, this.test(field, draws.below(3))));
    for (const field of fields.slice(count)) if (draws.chance(1, 2)) parts.push(this.onField(field, 0));
    const pinned = this.some(fields.slice(0, count), Number(draws.chance(1, 3)));
    const rest = fields.slice(count).toSpliced(draws.below(2), 0, ...pinned);
    return { ...joined('all', where && draws.chance(3, 4) ? [...parts, where] : parts), rest };
  }

  private tree(depth: number): Question {
    return this.nested(depth, () => this.onField(this.pick(FIELDS), 0));
  }

  /** @param least lowest number of values in a `oneOf` */
  private onField(field: string, least: number): Question {
    return withField(
      field,
      this.nested(1, () => this.test(field, this.draws.below(7), least)),
    );
  }

  private nested(depth: number, leaf: () => Question): Question {
    const kind = depth === 0 ? 'leaf' : this.pick(['leaf', 'leaf', 'leaf', 'not', 'any', 'all'] as const);
    if (kind === 'leaf') return leaf();
    const part = this.nested(depth - 1, leaf);
    if (kind !== 'not') return joined(kind, [part, this.nested(depth - 1, leaf)]);
    return {
      condition: not(part.condition) as never,
      holds: (record) => !part.holds(record),
      text: `not(${part.text})`,
    };
  }

  private test(field: string, kind: number, least = 1): Question {
    const { draws } = this;
    const options = { ignoreCase: draws.chance(1, 4) };
    const fold = <T>(value: T): T =>
      options.ignoreCase && typeof value === 'string' ? (value.toLowerCase() as T) : value;
    const question = (
      name: string,
      operands: unknown[],
      condition: unknown,
      passes: (value: unknown) => boolean,
    ): Question => ({
      condition: condition as never,
      holds: (record) => valuesOf(record, field).map(fold).some(passes),
      text: `${name}(${operands.map(String).join()})${options.ignoreCase ? 'i' : ''}`,
    });
    const value = this.value(field);
    if (kind === 0)
      return question(
        'equals',
        [value],
        options.ignoreCase ? equals(value, options) : value,
        (own) => own === fold(value),
      );
    if (kind > 4 && typeof value === 'string') {
      const [operator, method] = kind === 5 ? ([startsWith, 'startsWith'] as const) : ([contains, 'includes'] as const);
      return question(
        method,
        [value],
        operator(value, options),
        (own) => typeof own === 'string' && own[method](fold(value)),
      );
    }
    if (kind < 3 || value === null || this.bounded.has(field)) {
      const values = Array.from({ length: least + draws.below(5) }, () => this.value(field));
      return question('oneOf', values, oneOf(values, options), (own) => values.map(fold).includes(own as never));
    }
    if (field === 'tags' || field === 'in.side') this.bounded.add(field);
    const type = TYPES.find((each) => each.includes(value)) ?? [];
    const high = this.pick(type) as never;
    const [from, to] = [rankOf(fold(value)), rankOf(fold(high))];
    const [name, condition, lowest, highest] = this.pick<[string, unknown, number, number]>([
      ['gt', gt(value, options), from + 1, Infinity],
      ['gte', gte(value, options), from, Infinity],
      ['lt', lt(value, options), 0, from - 1],
      ['lte', lte(value, options), 0, from],
      ['between', between(value, high, options), from, to],
    ]);
    return question(
      name,
      [value, high],
      condition,
      (own) => type.includes(own) && lowest <= rankOf(own) && rankOf(own) <= highest,
    );
  }

  private value(field: string): string | number | null {
    return this.pick(DOMAINS[field] ?? []) as never;
  }

  private some<T>(items: readonly T[], count: number): T[] {
    return items.length === 0 ? [] : [...new Set(Array.from({ length: count }, () => this.pick(items)))];
  }

  private pick<T>(items: readonly T[]): T {
    return items[this.draws.below(items.length)] as T;
  }
}

function withField(field: string, { condition, holds, text }: Question): Question {
  return { condition: { [field]: condition } as never, holds, text: `{${field}: ${text}}` };
}

function joined(kind: 'any' | 'all', parts: readonly Question[]): Question {
  return {
    condition: (kind === 'any' ? anyOf : allOf)(...parts.map(({ condition }) => condition)) as never,
    holds: (record) =>
      kind === 'any' ? parts.some(({ holds }) => holds(record)) : parts.every(({ holds }) => holds(record)),
    text: `${kind}Of(${parts.map(({ text }) => text).join(', ')})`,
  };
}
