/** Named counters, such as the number of records, summed over the tasks of a job. */
export type Counters = Readonly<Record<string, number>>;

export function addCounters(sum: Record<string, number>, counters: Counters): void {
  for (const [name, value] of Object.entries(counters)) sum[name] = (sum[name] ?? 0) + value;
}
