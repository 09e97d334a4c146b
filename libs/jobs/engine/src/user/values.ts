// The values of a key as `reduce` and `combine` see them. They are a stream, so a second or a late read must not look like an empty group.
import type { Values } from '../api/job';
import { shown } from '../values/shown';
import type { ValueCodec } from './shuffled-values';
import type { Call } from './call';
import type { KeyGroup } from './subjects';

const COPY = 'copy them with [...values] or [...values.json()]';
const ONLY_ONCE = `the values of a key can be read only once; ${COPY}`;

type Decode<T> = (encoded: string) => T;

/** Encoded values of one key, which only one cursor may read. */
interface Stream {
  readonly group: KeyGroup;
  readonly call: Call;
  readonly texts: Iterator<string>;
  reader: object | undefined;
}

/** Values of one key. They allow one loop, as text or through `json`. */
export class ReadableOnce implements Values {
  readonly #stream: Stream;
  readonly #codec: ValueCodec;

  constructor(group: KeyGroup, call: Call, codec: ValueCodec) {
    this.#stream = { group, call, texts: group.groups.texts(), reader: undefined };
    this.#codec = codec;
  }

  [Symbol.iterator](): Iterator<string> {
    return new Cursor(this.#stream, this.#codec.text);
  }

  json<T>(): Iterable<T> {
    return new JsonValues(new Cursor(this.#stream, this.#codec.value as Decode<T>));
  }
}

/** Iterator that allows one loop, and has the helpers of the runtime, such as `map`. */
abstract class OneLoop<T> extends Iterator<T> {
  #hasLooped = false;

  protected beginLoop(): void {
    if (this.#hasLooped) throw new TypeError(ONLY_ONCE);
    this.#hasLooped = true;
  }
}

/** Iterator over the values. Code that takes it by hand may read some values with `next`, and then loop once over the rest. */
class Cursor<T> extends OneLoop<T> {
  readonly #stream: Stream;
  readonly #decode: Decode<T>;

  constructor(stream: Stream, decode: Decode<T>) {
    super();
    this.#stream = stream;
    this.#decode = decode;
  }

  next(): IteratorResult<T> {
    const stream = this.#stream;
    if (!stream.call.open) return refuseLate(stream);
    if ((stream.reader ??= this) !== this) throw new TypeError(ONLY_ONCE);
    const { done, value } = stream.texts.next() as IteratorResult<string, undefined>;
    return { done, value: done === true ? undefined : this.#decode(value) } as IteratorResult<T>;
  }

  override [Symbol.iterator](): this {
    this.beginLoop();
    return this;
  }
}

/** Result of `values.json()`. Like a generator, it is an iterator too. */
class JsonValues<T> extends OneLoop<T> {
  readonly #cursor: Cursor<T>;

  constructor(cursor: Cursor<T>) {
    super();
    this.#cursor = cursor;
  }

  next(): IteratorResult<T> {
    return this.#cursor.next();
  }

  override [Symbol.iterator](): Cursor<T> {
    this.beginLoop();
    return this.#cursor;
  }
}

// Code that takes a stream for an array would get `undefined`, and JSON would have `{}`.
for (const { prototype } of [ReadableOnce, OneLoop]) {
  for (const name of ['length', 'size', '0']) Object.defineProperty(prototype, name, { get: refuseAsData });
  Object.defineProperty(prototype, 'toJSON', { value: refuseAsData });
}

function refuseLate({ group, call }: Stream): IteratorResult<never> {
  const mistake = `the values of the key ${shown(String(group.key))} were read after its ${group.stage} had returned; ${COPY}`;
  call.attempt.refuseLate(group.place(), mistake);
  return { done: true, value: undefined };
}

function refuseAsData(): never {
  throw new TypeError(`the values of a key are a stream, not data; ${COPY}`);
}
