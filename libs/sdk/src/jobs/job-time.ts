// Replaces `{time}` with the due time of a schedule, or with the time that the submitter has chosen.
import { type Condition, conditionText, disjunction, isPlain, parseCondition, withTests } from '@synod/records';

const MARK = '{time}';
/** JSON of a value that is only the mark. */
const WHOLE = JSON.stringify(MARK);

/** Fills paths and prefixes with a form that any file system takes, such as `20270101T030000Z`. */
export function placesAt<T>(time: Date, places: T): T {
  return filled(places, time.toISOString().replace(/[-:]|\.\d+/g, '')) as T;
}

/** Fills parameters with a form that `new Date` parses, such as `2027-01-01T03:00:00.000Z`. */
export function valuesAt<T>(time: Date, values: T): T {
  return filled(values, time.toISOString()) as T;
}

/** Fills the JSON of a condition. A field may hold a time as text or as a Date, so a comparison with the bare mark matches both. */
export function conditionAt(time: Date, json: string): string {
  if (!json.includes(MARK)) return json;
  const timed = withTests(parseCondition(json), (test) => {
    const text = conditionText(test);
    const forms = takesDate(test) ? [text, text.replaceAll(WHOLE, JSON.stringify({ $date: time }))] : [text];
    return disjunction(forms.map((form) => parseCondition(valuesAt(time, form))));
  });
  return conditionText(timed);
}

/** Reports whether a test compares with the bare mark, and with no bound that is other text. */
function takesDate(test: Condition): boolean {
  if (test.kind === 'values') return test.json.includes(WHOLE);
  return test.kind === 'bounds' && [test.lower, test.upper].every(({ json }) => json?.endsWith(`:${WHOLE}`) ?? true);
}

/** Returns the value itself if it has no mark. A value that contains itself stays as it is, and the check of parameters refuses it. */
function filled(value: unknown, text: string, outer: readonly unknown[] = []): unknown {
  if (typeof value === 'string') return value.replaceAll(MARK, text);
  if (!(Array.isArray(value) || isPlain(value)) || outer.includes(value)) return value;
  const before: [string, unknown][] = Object.entries(value);
  const after = before.map(([name, field]) => [name, filled(field, text, [...outer, value])] as const);
  if (after.every(([, field], at) => Object.is(field, before[at]![1]))) return value;
  return Array.isArray(value) ? after.map(([, field]) => field) : Object.fromEntries(after);
}
