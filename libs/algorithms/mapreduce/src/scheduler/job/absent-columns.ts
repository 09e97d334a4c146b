// JSON has no header, so no single task can tell a misspelt column from a rare one. Each map task that has read such records reports the
// columns that it has not seen, as the name of a counter. Counters are journaled with their task, and follow its latest attempt.
import type { Counters } from '../../counters';

/** First line of such a name. The other lines are the input and the columns, each as a JSON string. */
const HEADING = 'synod:absent-columns\n';

/** Returns the name of the counter by which a map task reports the declared columns that none of its records has. */
export function absentColumnsCounter(input: string, columns: readonly string[]): string {
  return HEADING + [input, ...columns].map((name) => JSON.stringify(name)).join('\n');
}

/** Returns the counters that a user sees. */
export function shownCounters(counters: Iterable<readonly [string, number]>): Counters {
  return Object.fromEntries([...counters].filter(([name]) => !name.startsWith(HEADING)));
}

/**
 * Returns the reason why a job fails if all tasks of one input have missed the same column; undefined otherwise.
 * @param counters totals of all map tasks
 */
export function absentColumnReason(counters: Iterable<readonly [string, number]>): string | undefined {
  const absentByInput = new Map<string, Set<string>>();
  for (const [name, tasks] of counters) {
    if (!name.startsWith(HEADING) || tasks === 0) continue;
    const [input = '', ...columns] = name.slice(HEADING.length).split('\n');
    const absent = new Set(columns);
    absentByInput.set(input, absentByInput.get(input)?.intersection(absent) ?? absent);
  }
  const [column] = [...absentByInput.values()].flatMap((columns) => [...columns]);
  if (column === undefined) return undefined;
  return `no JSON record of the input has the column ${column} of input.columns; correct the name, or name it in input.optionalColumns`;
}
