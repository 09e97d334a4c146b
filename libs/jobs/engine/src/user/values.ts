// The values of a key as `reduce` and `combine` see them. They are a stream, so a second or a late read must not look like an empty group.
import type { Values } from '../api/job';
import { shown } from '../values/encoding';
import { parseJson } from '../values/exact-json';
import type { Call } from './call';
import type { Strictness } from './stage';
import type { KeyGroup } from './subjects';

const COPY = 'copy them with [...values] or [...values.json()]';
const ONLY_ONCE = `the values of a key can be read only once; ${COPY}`;
const DONE = { done: true, value: undefined } as const;

/** Values for a function in `defineJob`. */
export class ReadableOnce implements Values {
  #texts: TextCursor | undefined;

  constructor(group: KeyGroup, call: Call) {
    this.#texts = new TextCursor(group, call, 'strict');
  }

  [Symbol.iterator](): Iterator<string> {
    const texts = this.#texts;
    if (texts === undefined) throw new TypeError(ONLY_ONCE);
    this.#texts = undefined;
    return texts;
  }

  json<T>(): Iterable<T> {
    return new JsonCursor<T>(this);
  }

  toJSON(): never {
    throw notData();
  }
}

/** Iterator with the helpers of the runtime, such as `map` and `toArray`. Node 20 has no global `Iterator` to extend. */
class Cursor {
  toJSON(): never {
    throw notData();
  }
}
Object.setPrototypeOf(Cursor.prototype, Object.getPrototypeOf(Object.getPrototypeOf([].values())) as object);

/** Iterator over the values as text. A loop that leaves early does not close it, so a later loop gets the rest. */
export class TextCursor extends Cursor implements IterableIterator<string> {
  readonly #group: KeyGroup;
  readonly #call: Call;
  readonly #strictness: Strictness;
  readonly #texts: Iterator<string>;
  #hasLooped = false;
  #hasEnded = false;

  constructor(group: KeyGroup, call: Call, strictness: Strictness) {
    super();
    this.#group = group;
    this.#call = call;
    this.#strictness = strictness;
    this.#texts = group.groups.texts();
  }

  next(): IteratorResult<string> {
    if (!this.#call.open) return this.#late();
    const result = this.#texts.next();
    if (result.done === true) this.#hasEnded = true;
    return result;
  }

  [Symbol.iterator](): this {
    // The second loop may be meant for the rest, and the rest may rightly be empty.
    if (this.#hasLooped && this.#hasEnded)
      this.#call.attempt.warnings.once('second-loop', `a second loop got no values: ${ONLY_ONCE}`);
    this.#hasLooped = true;
    return this;
  }

  /** Warns about a loop that begins inside or after another one. */
  warnOfSharedLoop(): void {
    this.#call.attempt.warnings.once('shared-loop', `a second loop got only the remaining values: ${ONLY_ONCE}`);
  }

  #late(): IteratorResult<string> {
    const { stage, key } = this.#group;
    const mistake = `the values of the key ${shown(String(key))} were read after its ${stage} had returned; ${COPY}`;
    if (this.#strictness === 'strict') throw new TypeError(mistake);
    this.#call.attempt.warnings.once('late-values', mistake);
    return DONE;
  }
}

/** Iterable over the values as parsed JSON. Like a generator, it is its own iterator, and a loop that leaves early closes it. */
class JsonCursor<T> extends Cursor implements IterableIterator<T> {
  readonly #values: ReadableOnce;
  #texts: TextCursor | undefined;
  #hasLooped = false;
  #hasEnded = false;

  constructor(values: ReadableOnce) {
    super();
    this.#values = values;
  }

  next(): IteratorResult<T> {
    if (this.#hasEnded) return DONE;
    const { done, value } = (this.#texts ??= this.#values[Symbol.iterator]() as TextCursor).next() as IteratorResult<
      string,
      string
    >;
    return done === true ? this.return() : { done: false, value: parsed(value) as T };
  }

  return(): IteratorResult<T> {
    this.#hasEnded = true;
    return DONE;
  }

  [Symbol.iterator](): IterableIterator<T> {
    if (this.#hasLooped && this.#hasEnded) throw new TypeError(ONLY_ONCE);
    if (this.#hasLooped) this.#texts?.warnOfSharedLoop();
    this.#hasLooped = true;
    return new JsonLoop(this);
  }
}

/** Iterator of one loop. Code that takes it by hand may read some values with `next`, and then loop once over the rest. */
class JsonLoop<T> extends Cursor implements IterableIterator<T> {
  readonly #cursor: JsonCursor<T>;
  #hasLooped = false;

  constructor(cursor: JsonCursor<T>) {
    super();
    this.#cursor = cursor;
  }

  next(): IteratorResult<T> {
    return this.#cursor.next();
  }

  return(): IteratorResult<T> {
    return this.#cursor.return();
  }

  [Symbol.iterator](): IterableIterator<T> {
    if (this.#hasLooped) return this.#cursor[Symbol.iterator]();
    this.#hasLooped = true;
    return this;
  }
}

function parsed(text: string): unknown {
  try {
    return parseJson(text);
  } catch {
    throw new SyntaxError(
      `values.json() got ${shown(text)}, which is not JSON; an emitted string arrives as it is, so loop over values itself, or emit it inside an object`,
    );
  }
}

function notData(): TypeError {
  return new TypeError(`the values of a key are a stream, not data; ${COPY}`);
}
