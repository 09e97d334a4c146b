/** Depth to which a value is searched. The limit protects the stack. */
const DEPTH_MAX = 64;
const ADVICE: Readonly<Record<'Map' | 'Set', string>> = {
  Map: 'a Map as {}; convert it with Object.fromEntries(map) or [...map]',
  Set: 'a Set as {}; convert it with [...set]',
};

/** Warnings about data that `JSON.stringify` drops silently. Each kind of loss is reported once, because writes repeat. */
export class JsonLosses {
  private readonly reported = new Set<string>();

  constructor(
    private readonly call: 'putJson' | 'enqueue',
    private readonly warn: (text: string) => void,
  ) {}

  /** Warns if `json` has lost a part of `value`. */
  check(value: unknown, json: string): void {
    // Every loss leaves one of these traces, so most values need no search.
    if (json.includes('{}') || json.includes('null')) this.search(value, undefined, 0);
  }

  /** @param field name of the nearest field that contains the value */
  private search(value: unknown, field: string | undefined, depth: number): void {
    if (typeof value === 'number' && !Number.isFinite(value))
      return this.report(`${value} as null; check the calculation, or store the number as text`, field);
    if (typeof value !== 'object' || value === null || depth === DEPTH_MAX) return;
    const fields = value as Readonly<Record<PropertyKey, unknown>>;
    if (typeof fields['toJSON'] === 'function') return;
    // Unlike `instanceof`, the tag also identifies objects of another realm, as under Jest.
    const tag = fields[Symbol.toStringTag];
    if (tag === 'Map' || tag === 'Set') this.report(ADVICE[tag], field);
    else if (Array.isArray(value)) for (const element of value) this.search(element, field, depth + 1);
    else for (const name of Object.keys(fields)) this.search(fields[name], name, depth + 1);
  }

  private report(loss: string, field: string | undefined): void {
    if (this.reported.has(loss)) return;
    this.reported.add(loss);
    const place = field === undefined ? '' : `in the field ${JSON.stringify(field)}, `;
    this.warn(`${place}${this.call} stores ${loss}`);
  }
}
