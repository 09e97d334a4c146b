// Replaces `{time}` with the due time of a schedule, or with the time that the submitter has chosen.
import { isDeepStrictEqual } from 'node:util';
import { isPlain } from '@synod/records';
import { invalid } from '../arguments';
import type { JobRequest } from './job-request';

const MARK = '{time}';

/** Fills paths and prefixes with a form that any file system takes, such as `20270101T030000Z`. */
function placesAt<T>(time: Date, places: T): T {
  return filled(places, time.toISOString().replace(/[-:]|\.\d+/g, '')) as T;
}

/** Fills parameters and conditions with a form that `new Date` parses, such as `2027-01-01T03:00:00.000Z`. */
export function valuesAt<T>(time: Date, values: T): T {
  return filled(values, time.toISOString()) as T;
}

/** Fills the submitter's options and the program's own places. Without a time, `{time}` is ordinary text. */
export function withTime(request: JobRequest): JobRequest {
  const { time, program, params, conditions } = request;
  if (time === undefined) return request;
  return {
    ...request,
    program: typeof program === 'string' ? program : { ...program, ...placesAt(time, placesIn(program)) },
    ...placesAt(time, placesIn(request)),
    ...(params && { params: valuesAt(time, params) }),
    ...(conditions && { conditions: valuesAt(time, conditions) }),
  };
}

/** Refuses a time that would have no effect, so that nobody takes today's results for those of a backfill. */
export function checkTimeIsUsed(request: JobRequest): void {
  const { time, program } = request;
  if (time === undefined || (typeof program !== 'string' && program.stages !== undefined)) return;
  if (isDeepStrictEqual(withTime(request), request))
    throw invalid(`the job does not use its time; write ${MARK} in a parameter, an input or the output`);
}

function placesIn(options: object): object {
  const names = ['input', 'inputs', 'output', 'sideFiles'];
  return Object.fromEntries(Object.entries(options).filter(([name]) => names.includes(name)));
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
