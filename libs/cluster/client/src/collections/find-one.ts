import {
  type Definition,
  describe,
  type Fields,
  filterOf,
  isPlain,
  type Layout,
  recordOf,
  select,
  type Selection,
  uniqueIndexOf,
} from '@synod/records';
import type { Context } from './context';
import { begin, pageRequestOf } from './options';
import type { Scope } from './scope';

/** Implements `findOne`. Its argument may come straight from a request, so no value can stand for more than one record. */
export function findOne(
  context: Context,
  scope: Scope,
  values: unknown,
  options?: object,
): Promise<Fields | undefined> {
  const { layout, reader } = context;
  return scope.run(async () => {
    const call = begin(context, options);
    checkValues(layout, values);
    const filter = filterOf(layout, values);
    const plan = (definition: Definition): Selection =>
      select(layout, definition, uniqueIndexOf(layout, definition, [...filter.equal.keys()]), filter);
    const { view, close } = await scope.open(() => call);
    const [row] = (await reader.page(view, plan, pageRequestOf({ limit: 1 })).finally(close)).rows;
    return row && recordOf(row);
  });
}

function checkValues(layout: Layout, values: unknown): void {
  if (!isPlain(values))
    throw layout.error('invalid-argument', `findOne got ${describe(values)}: pass an object, such as { email }`);
  for (const [field, value] of Object.entries(values)) {
    // Many records may have null in a unique index.
    if (value != null && !isPlain(value) && !Array.isArray(value)) continue;
    const rule = 'findOne takes a text, number, bigint, boolean, Date or bytes';
    throw layout.error('invalid-argument', `the field ${JSON.stringify(field)} is ${describe(value)}: ${rule}`);
  }
}
