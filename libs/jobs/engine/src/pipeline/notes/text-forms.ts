// Numbers and times sort rightly as text only if all have one form: digits in the same places, the same zone, and no minus or exponent.
import { isPlain } from '@synod/records';
import { isWithin, KIND, NUMBERS, spelledKind, TIMES } from '../../sql/tables/kinds';

/** Names and indexes that lead from a row to one of its values. */
type Path = readonly (string | number)[];

/** Depth to which a row is searched for a value. A few joins nest a row so deep. */
const PATH_LENGTH_MAX = 5;
/** Offset at the end of a time. */
const ZONE = /(?<=:.*)[+-][\d:]+$/;

/** `TextForms` as plain data. */
export interface PackedForms {
  readonly kinds: number;
  readonly examples: readonly (readonly [form: string, text: string])[];
  readonly paths: readonly Path[] | undefined;
}

/** Forms of all texts by which a step has ordered rows. The facts are the same in whatever order texts and notes arrive. */
export class TextForms {
  /** True if the texts are neither all numbers nor all times. Later ones then need no note. */
  isText = false;
  /** Kinds of the values that the forms spell. */
  private kinds = 0;
  /** A text for each of the first two forms. */
  private readonly examples = new Map<string, string>();
  /** Places at which every row has held its text. Absent before the first row. */
  private paths: readonly Path[] | undefined;
  /** Latest text of each length, and the index of its zone. */
  private readonly latest: { readonly text: string; readonly zoneAt: number }[] = [];

  /** `NUMBERS` or `TIMES`, if the texts spell only those; otherwise 0. */
  get family(): number {
    return [NUMBERS, TIMES].find((family) => isWithin(this.kinds, family)) ?? 0;
  }

  /** Names of the fields from which the texts may come. There are none if a function has computed them. */
  get names(): string[] {
    return (this.paths ?? []).flat().filter((part) => typeof part === 'string');
  }

  /** Returns some texts whose order may not be that of their values; none if the order of all is right. */
  misordered(): string[] {
    const isRight = this.isText || (this.examples.size < 2 && !this.examples.keys().some(runsBackwards));
    return isRight ? [] : [...this.examples.values()];
  }

  note(text: string, row: unknown): void {
    if (text === '' || this.isText) return;
    const known = this.latest[text.length];
    if (known === undefined || !hasFormOf(text, known.text, known.zoneAt)) this.noteForm(text);
    if (this.isText) return;
    this.paths ??= [...pathsTo(text, row, [])];
    for (const path of this.paths)
      if (valueAt(row, path) !== text) this.paths = this.paths.filter((other) => other !== path);
  }

  pack(): PackedForms {
    return { kinds: this.kinds, examples: this.isText ? [] : [...this.examples], paths: this.paths };
  }

  merge({ kinds, examples, paths }: PackedForms): void {
    this.addKinds(kinds);
    for (const [form, text] of examples) this.addExample(form, text);
    if (paths === undefined) return;
    const shared = new Set(paths.map((path) => JSON.stringify(path)));
    this.paths = (this.paths ?? paths).filter((path) => shared.has(JSON.stringify(path)));
  }

  private noteForm(text: string): void {
    // Ones make a valid number, day and time, so that the kind depends on the form alone.
    const ones = text.replaceAll(/\d/g, '1');
    const kind = spelledKind(ones);
    this.addKinds(kind);
    if (this.isText) return;
    const zoneAt = (kind & KIND.instant ? ZONE.exec(text)?.index : undefined) ?? text.length;
    this.latest[text.length] = { text, zoneAt };
    this.addExample(ones.slice(0, zoneAt) + text.slice(zoneAt), text);
  }

  private addKinds(kinds: number): void {
    this.kinds |= kinds;
    this.isText = this.family === 0;
  }

  private addExample(form: string, text: string): void {
    if (this.examples.size < 2) this.examples.getOrInsert(form, text);
  }
}

/** Reports whether larger digits can mean a smaller value. */
function runsBackwards(form: string): boolean {
  return form.startsWith('-') || /e/i.test(form);
}

/** Reports whether two texts of one length differ only in digits before the zone. */
function hasFormOf(text: string, other: string, zoneAt: number): boolean {
  for (let at = 0; at < text.length; at++) {
    const a = text.charCodeAt(at);
    const b = other.charCodeAt(at);
    if (a !== b && (at >= zoneAt || !isDigit(a) || !isDigit(b))) return false;
  }
  return true;
}

function isDigit(code: number): boolean {
  return code >= 0x30 && code <= 0x39;
}

function* pathsTo(text: string, value: unknown, path: Path): Generator<Path> {
  if (value === text) yield path;
  if (path.length === PATH_LENGTH_MAX) return;
  const parts = Array.isArray(value) ? value.entries() : isPlain(value) ? Object.entries(value) : [];
  for (const [name, part] of parts) yield* pathsTo(text, part, [...path, name]);
}

function valueAt(row: unknown, path: Path): unknown {
  let value = row;
  for (const name of path) value = (value as Record<string, unknown> | null | undefined)?.[name];
  return value;
}
