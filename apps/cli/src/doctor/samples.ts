/** One line of a `/metrics` page. */
export interface Sample {
  readonly name: string;
  /** Labels as on the page, such as `group="3",node="s1"`. */
  readonly labels: string;
  readonly value: number;
}

/** Parses Prometheus's text format. */
export function parseSamples(page: string): Sample[] {
  return [...page.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm)].map(([, name = '', labels = '', value]) => ({
    name,
    labels,
    value: Number(value?.replace('Inf', 'Infinity')),
  }));
}

/** Returns the sum of a metric's samples; undefined if there are none. With `label`, adds only the samples that have the label. */
export function totalOf(samples: readonly Sample[] | undefined, name: string, label = ''): number | undefined {
  const found = (samples ?? []).filter((sample) => sample.name === name && sample.labels.includes(label));
  return found.length === 0 ? undefined : found.reduce((sum, { value }) => sum + value, 0);
}
