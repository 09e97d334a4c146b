import { periodCall } from '@synod/records';
import type { Period } from '../api/totals';

/**
 * Groups the Dates of a field by their hour in a time zone. The group has a text such as `2030-01-31T20:00+05:30`, and the groups come in the
 * order of time. An hour that the clocks repeat gives two groups, with different offsets. As in PostgreSQL's `date_trunc`, the minutes are
 * cleared at the date's own offset. So where the clocks move by half an hour, one group begins at half past.
 * @param zone name such as `Asia/Shanghai`, or an offset such as `+08:00`; `UTC` by default
 * @example
 * ```ts
 * const books = await synod.collection('books', { key: ['id'] });
 * console.log(await books.find({}).aggregate({ by: [hourOf('addedAt', 'Asia/Kolkata')] }));
 * ```
 */
export function hourOf<const Field extends string>(field: Field, zone: string = 'UTC'): Period<Field> {
  return periodCall('hour', field, zone);
}

/**
 * Groups the Dates of a field by their day in a time zone. The group has a text such as `2030-01-31`.
 * @param zone name such as `Asia/Shanghai`, or an offset such as `+08:00`; `UTC` by default
 * @example
 * ```ts
 * const books = await synod.collection('books', { key: ['id'] });
 * console.log(await books.find({}).aggregate({ by: [dayOf('addedAt', 'Asia/Shanghai')] }));
 * ```
 */
export function dayOf<const Field extends string>(field: Field, zone: string = 'UTC'): Period<Field> {
  return periodCall('day', field, zone);
}

/**
 * Groups the Dates of a field by their ISO week in a time zone. The group has a text such as `2030-W05`. A week begins on Monday, and belongs
 * to the year of its Thursday, so 3 January 2021 lies in `2020-W53`.
 * @param zone name such as `Asia/Shanghai`, or an offset such as `+08:00`; `UTC` by default
 * @example
 * ```ts
 * const books = await synod.collection('books', { key: ['id'] });
 * console.log(await books.find({}).aggregate({ by: [weekOf('addedAt', 'Europe/Berlin')] }));
 * ```
 */
export function weekOf<const Field extends string>(field: Field, zone: string = 'UTC'): Period<Field> {
  return periodCall('week', field, zone);
}

/**
 * Groups the Dates of a field by their month in a time zone. The group has a text such as `2030-01`.
 * @param zone name such as `Asia/Shanghai`, or an offset such as `+08:00`; `UTC` by default
 * @example
 * ```ts
 * const books = await synod.collection('books', { key: ['id'] });
 * console.log(await books.find({}).aggregate({ by: [monthOf('addedAt', 'UTC')] }));
 * ```
 */
export function monthOf<const Field extends string>(field: Field, zone: string = 'UTC'): Period<Field> {
  return periodCall('month', field, zone);
}

/**
 * Groups the Dates of a field by their year in a time zone. The group has a text such as `2030`.
 * @param zone name such as `Asia/Shanghai`, or an offset such as `+08:00`; `UTC` by default
 * @example
 * ```ts
 * const books = await synod.collection('books', { key: ['id'] });
 * console.log(await books.find({}).aggregate({ by: [yearOf('addedAt', 'America/New_York')] }));
 * ```
 */
export function yearOf<const Field extends string>(field: Field, zone: string = 'UTC'): Period<Field> {
  return periodCall('year', field, zone);
}
