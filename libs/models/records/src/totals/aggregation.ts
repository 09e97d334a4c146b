import { fieldsOf } from '../plans/query';
import type { Fields } from '../record-json';

/** Fields of `aggregate`. */
export type Aggregation = Readonly<Record<'by' | Measure, readonly string[]>>;

export const MEASURES = ['sum', 'min', 'max'] as const;
export type Measure = (typeof MEASURES)[number];

export function aggregationOf({ by = [], sum = [], min = [], max = [] }: Fields): Aggregation {
  return { by: fieldsOf(by, 'by'), sum: fieldsOf(sum, 'sum'), min: fieldsOf(min, 'min'), max: fieldsOf(max, 'max') };
}

export const AGGREGATE_OPTIONS = ['by', ...MEASURES];
