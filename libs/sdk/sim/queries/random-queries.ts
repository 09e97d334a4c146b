// Random records, indexes and conditions, with the answers of a plain array. The model shares no code with the product's encoding.
import {
  allOf,
  anyOf,
  type AnyRecord,
  asc,
  between,
  contains,
  desc,
  equals,
  type FieldOrder,
  gt,
  gte,
  hasWords,
  lt,
  lte,
  not,
  oneOf,
  type OrderOptions,
  some,
  startsWith,
} from '@synod/sdk';
import type { Draws } from '@synod/simulation';

/** Condition for the SDK, and the same as a function. */
export interface Question {
  readonly condition: never;
  readonly holds: (record: AnyRecord) => boolean;
  readonly text: string;
}

interface Order extends OrderOptions {
  readonly direction: 'asc' | 'desc';
}

export type Sort = Readonly<Record<string, Order>>;

/** Index that queries follow. */
interface Shape {
  readonly fields: string[];
  readonly orders?: Sort;
  readonly words?: string[] | undefined;
  readonly where?: Question | undefined;
}

const LONG = 'w'.repeat(70);
/** Pieces of texts with the words that a search for them needs, and further words that a text with them has. Early ones are common. */
const PIECES: readonly (readonly [text: string, words: string[], further?: string[]])[] = [
  ['The', ['the']],
  ['tea', ['tea']],
  ['TÉ', ['te']],
  ['Straße', ['strasse']],
  ['team', ['team']],
  ['绿茶', ['绿茶'], ['绿', '茶']],
  ['茶', ['茶']],
  ['ｔ-42', ['t', '42']],
  [LONG, [LONG]],
  [`${LONG}s`, [`${LONG}s`]],
];
const WORDY = ['title', 'notes', 'crew.motto'];
const CREW = ['crew.who', 'crew.rank'];
/** Fields with several values. */
export const ARRAYS = ['tags', ...CREW];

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
/** Values of each field. `tags` is mostly an array, and `crew` an array of objects. */
const DOMAINS: Readonly<Record<string, readonly unknown[]>> = {
  team: ['A', 'a', 'ab'],
  id: NUMBERS,
  state: [null, 0, 1, 2],
  name: [null, ...TEXTS],
  'in.side': TYPES.flatMap((type) => type.slice(0, 2)),
  tags: [null, 'A', 'a', 'aB', 'ab', 'é'],
  code: [null, ...NUMBERS],
  'crew.who': [null, 'A', 'a', 'ab'],
  'crew.rank': [null, 0, 1, 2],
};
const FIELDS = Object.keys(DOMAINS);
const TOP_FIELDS = ['team', 'id', 'state', 'name', 'in', 'tags', 'code', 'crew', 'title', 'notes'];
export const KEY = ['team', 'id'];

export function rankOf(value: unknown): number {
  return ORDERED.indexOf(value);
}

export function valuesOf(record: AnyRecord, field: string): unknown[] {
  const [name = '', inner] = field.split('.');
  const value = record[name] ?? null;
  const values: unknown[] = Array.isArray(value) ? (value.length > 0 ? value : [null]) : [value];
  return inner === undefined ? values : values.flatMap((each) => valuesOf((each ?? {}) as AnyRecord, inner));
}

/** Returns a sort as the SDK takes it. */
export function sortOption(sort: Sort): Record<string, 'asc' | 'desc' | FieldOrder> {
  return Object.fromEntries(
    Object.entries(sort).map(([field, { direction, ...options }]) => [
      field,
      options.ignoreCase || options.nulls ? { asc, desc }[direction](options) : direction,
    ]),
  );
}

/** Sorts as a query does whose condition says nothing about a sorted array. */
export function sorted(records: readonly AnyRecord[], sort: Sort): AnyRecord[] {
  const given = Object.entries(sort);
  const orders = [
    ...given,
    ...KEY.map((field): [string, Order] => [field, { direction: given.at(-1)?.[1].direction ?? 'asc' }]),
  ];
  const rank = (record: AnyRecord, [field, { direction, ignoreCase, nulls }]: [string, Order]): number => {
    const values = valuesOf(record, field).map((value) =>
      ignoreCase && typeof value === 'string' ? value.toLowerCase() : value,
    );
    if (nulls !== undefined && values.includes(null)) return nulls === 'first' ? -ORDERED.length : ORDERED.length;
    return Math.min(...values.map(rankOf)) * (direction === 'desc' ? -1 : 1);
  };
  return records.toSorted((a, b) => orders.map((order) => rank(a, order) - rank(b, order)).find(Boolean) ?? 0);
}

export class RandomQueries {
  readonly indexes: Record<string, never> = {};
  private readonly shapes: Shape[] = [{ fields: KEY }];
  /** Fields that have bounds in the present condition. Further bounds would join them. */
  private readonly bounded = new Set<string>();

  /** @param kind `storing` gives most indexes the option `stores` */
  constructor(
    private readonly draws: Draws,
    readonly kind: 'plain' | 'storing' = 'plain',
  ) {
    for (let at = kind === 'plain' ? draws.below(6) : 3 + draws.below(3); at > 0; at--) {
      const drawn = this.some([...FIELDS, ...CREW], 1 + draws.below(3));
      // An index takes one array, and a unique one only one of its fields.
      const refused = drawn.includes('tags') ? CREW : drawn.includes('code') ? ['crew.rank'] : [];
      const fields = drawn.filter((field) => !refused.includes(field));
      const orders = draws.chance(1, 2) ? Object.fromEntries(fields.map((field) => [field, this.order()])) : {};
      this.declare({ fields, orders });
    }
    if (draws.chance(3, 4))
      this.declare({ fields: this.some(['team', 'state'], draws.below(2)), words: this.some(WORDY, 3) });
  }

  private declare({ fields, orders = {}, words }: Shape): void {
    const { draws } = this;
    for (const field of [...ARRAYS, 'in.side']) this.bounded.add(field);
    const where = draws.chance(1, 5) ? this.leaf(1) : undefined;
    const declared = fields.map((field) => {
      const { direction, ...options } = orders[field] ?? {};
      return direction === undefined ? field : { asc, desc }[direction](field, options);
    });
    const options = { unique: fields.includes('code'), ignoreCase: draws.chance(1, 4), where: where?.condition };
    const stores = this.kind === 'storing' && words === undefined ? this.stores() : undefined;
    this.indexes[`i${this.shapes.length}`] = { fields: declared, words, stores, ...options } as never;
    this.shapes.push({ fields, orders, words, where });
  }

  /** Returns some fields for `select`. */
  selection(): string[] {
    return this.some(TOP_FIELDS, this.draws.below(4));
  }

  /** Most lists are long, so that many queries need nothing else. */
  private stores(): string[] {
    const nested = ['tags', 'in.side', ...CREW, 'crew.motto', 'state', 'name', 'code'];
    const among = this.pick([TOP_FIELDS, TOP_FIELDS, nested]);
    const leftOut = this.some(among, this.draws.below(5));
    return among.filter((field) => !leftOut.includes(field));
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
      title: this.text(),
      notes: [this.text(), 42, this.text()].slice(draws.below(4)),
      crew: Array.from({ length: draws.below(4) }, () =>
        draws.chance(1, 10) ? null : { who: this.value('crew.who'), rank: this.value('crew.rank'), motto: this.text() },
      ),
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
    const { rest, orders } = this.pick(branches);
    const fields = [...rest.slice(0, draws.below(4)), ...this.some(FIELDS, Number(draws.chance(1, 3)))];
    const isReversed = draws.chance(1, 2);
    const orderOf = (field: string): Order => {
      const order = draws.chance(1, 5) ? this.order() : (orders[field] ?? { direction: 'asc' });
      if (!isReversed) return order;
      const nulls = order.nulls && (order.nulls === 'first' ? 'last' : 'first');
      return { ...order, direction: order.direction === 'asc' ? 'desc' : 'asc', nulls };
    };
    return { ...question, sort: Object.fromEntries(fields.map((field) => [field, orderOf(field)])) };
  }

  private order(): Order {
    return {
      direction: this.pick(['asc', 'desc'] as const),
      ignoreCase: this.draws.chance(1, 4),
      nulls: this.pick([undefined, 'first', 'last'] as const),
    };
  }

  private alongIndex(): Question & { readonly rest: string[]; readonly orders: Sort } {
    const { draws } = this;
    const { fields, orders = {}, words, where } = this.pick(this.shapes);
    const count = words && draws.chance(5, 6) ? fields.length : draws.below(fields.length + 1);
    const bound = draws.chance(1, 2) ? fields.filter((field) => CREW.includes(field)) : [];
    const parts = bound.length > 0 ? [this.onElement(bound)] : [];
    for (const [at, field] of fields.entries()) {
      if (bound.includes(field)) continue;
      if (at < count) parts.push(withField(field, this.test(field, draws.below(3))));
      else if (draws.chance(1, 2)) parts.push(this.onField(field, 0));
    }
    for (let left = words ? this.pick([1, 1, 1, 2]) : 0; left > 0; left--) parts.push(this.search(words ?? []));
    if (words && draws.chance(1, 4)) parts.push(this.onField('team', 1));
    const pinned = this.some(fields.slice(0, count), Number(draws.chance(1, 3)));
    const rest = (words ? KEY : fields.slice(count)).toSpliced(draws.below(2), 0, ...pinned);
    return { ...joined('all', where && draws.chance(3, 4) ? [...parts, where] : parts), rest, orders };
  }

  private tree(depth: number): Question {
    return this.nested(depth, () => this.leaf(0));
  }

  private leaf(least: number): Question {
    if (this.draws.chance(3, 4)) return this.onField(this.pick(FIELDS), least);
    return this.draws.chance(1, 2) ? this.search(WORDY) : this.onElement(CREW);
  }

  private onElement(fields: readonly string[]): Question {
    const parts = fields.map((field) =>
      withField(
        field.slice('crew.'.length),
        this.nested(1, () => this.test(field, this.draws.below(7))),
      ),
    );
    return inCrew(joined(this.pick(['all', 'all', 'any'] as const), parts));
  }

  private search(among: readonly string[]): Question {
    const { draws } = this;
    const fields = this.some(among, 1 + draws.below(3));
    const pieces = this.pieces(1 + draws.below(3));
    const [text, words, prefix] = [
      pieces.map(([each]) => each).join(' '),
      pieces.flatMap(([, each]) => each),
      draws.chance(1, 2),
    ];
    const holds = (record: AnyRecord): boolean => {
      const written = fields
        .flatMap((field) => valuesOf(record, field))
        .join(', ')
        .split(', ');
      const own = PIECES.flatMap(([piece, needed, further = []]) =>
        written.includes(piece) ? [...needed, ...further] : [],
      );
      return words.every((word, at) =>
        own.some((each) => (prefix && at === words.length - 1 ? each.startsWith(word) : each === word)),
      );
    };
    const question = { holds, text: `hasWords(${text}${prefix ? '…' : ''} in ${fields.join()})` };
    if (fields.length > 1) return { ...question, condition: hasWords(text, { fields, prefix }) as never };
    const atField = { ...question, condition: hasWords(text, { prefix }) as never };
    return fields[0] === 'crew.motto' && draws.chance(1, 2)
      ? inCrew(withField('motto', atField))
      : withField(fields[0] as string, atField);
  }

  private text(): string {
    return this.pieces(this.draws.below(6))
      .map(([text]) => text)
      .join(', ');
  }

  private pieces(count: number): typeof PIECES {
    return Array.from({ length: count }, () => this.pick(PIECES.slice(0, this.pick([3, PIECES.length]))));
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
    if (ARRAYS.includes(field) || field === 'in.side') this.bounded.add(field);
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

function inCrew({ condition, holds, text }: Question): Question {
  return {
    condition: { crew: some(condition) } as never,
    holds: (record) => valuesOf(record, 'crew').some((member) => member !== null && holds({ crew: member })),
    text: `{crew: some(${text})}`,
  };
}

function joined(kind: 'any' | 'all', parts: readonly Question[]): Question {
  return {
    condition: (kind === 'any' ? anyOf : allOf)(...parts.map(({ condition }) => condition)) as never,
    holds: (record) =>
      kind === 'any' ? parts.some(({ holds }) => holds(record)) : parts.every(({ holds }) => holds(record)),
    text: `${kind}Of(${parts.map(({ text }) => text).join(', ')})`,
  };
}
