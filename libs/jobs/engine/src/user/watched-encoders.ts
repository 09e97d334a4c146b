// Encoders that tell the job's log and the counter `changed-values` when a value does not arrive as it was emitted.
import { types } from 'node:util';
import type { Attempt } from '../attempt/attempt';
import { type Change, changesIn, describeChange } from '../values/changed-values';
import { asText, type Encoder, shown } from '../values/encoding';

type Watcher = Pick<Attempt, 'counters' | 'warnings'>;

/** Returns the encoder for values that a reducer gets as text. A string, a number or bytes as the whole value are simply that text. */
export function textForReducer(attempt: Watcher, emitter: 'map' | 'combine'): Encoder {
  return (value) => {
    const text = asText(value);
    if (typeof value !== 'object') return text;
    const changes = changesIn(value);
    if (changes !== undefined && !types.isUint8Array(value)) report(attempt, changes, emitter, 'reduce');
    return text;
  };
}

/** Wraps an encoder of results. A result rightly holds a Date as text, but an invalid Date as null is a lost value. */
export function watchingResults(attempt: Watcher, encode: Encoder): Encoder {
  return (value) => {
    const encoded = encode(value);
    if (typeof value !== 'object' || typeof encoded !== 'string' || !encoded.includes('null')) return encoded;
    const lost = changesIn(value)?.find(({ kind }) => kind === 'invalid-date');
    if (lost !== undefined) report(attempt, [lost], 'the job', 'the output');
    return encoded;
  };
}

/** Returns the callback for a numeric key of a named reducer, if the key becomes a text field of a record. No query for a number finds it. */
export function numberKeyWarner({ settings, warnings }: Attempt): (() => void) | undefined {
  if (settings.outputCollection === undefined) return undefined;
  const [field = 'key'] = settings.outputCollection.fields ?? [];
  const text = `map emitted a number as key, but a named reducer stores text in the field ${shown(field)}; emit String(…), or keep the number with a reduce function or a pipeline`;
  return () => warnings.once('number-key', text);
}

function report({ counters, warnings }: Watcher, changes: readonly Change[], emitter: string, receiver: string): void {
  counters['changed-values']++;
  for (const change of changes) {
    if (!warnings.has(change.kind))
      warnings.once(change.kind, `${emitter} emitted ${describeChange(change, receiver)}`);
  }
}
