// `min`, `max`, `top` and `sorted` refuse undeclared text of files that spells numbers or times, if its order as text may be wrong.
// Each map task notes the forms of the texts. The reduce task that gets the notes decides, so the division into tasks changes nothing.
import { badInput } from '../../attempt/failure';
import { type Note, Sources } from '../../sql/sources/source-notes';
import { doubtsAbout } from '../../sql/sources/table-types';
import { NUMBERS } from '../../sql/tables/kinds';
import { userSource } from '../../values/errors';
import { shown } from '../../values/shown';
import type { RowFunction, ShuffleStep } from '../plan/steps';
import type { EmitText, Reduction, Sender, Shuffle } from '../shuffles/shuffle';
import { NOTES_KEY, passingNotes } from './note-transport';
import { inputsOf, isOrdering } from './origins';
import { type PackedForms, TextForms } from './text-forms';

/** Forms of the texts that one task has got from each ordering function, by the function's name and the part of its key. */
interface OrderNote {
  readonly orders: readonly (readonly [name: string, parts: readonly PackedForms[]])[];
}

/** Text that a function has returned for a row, which may still turn out to be a bad record. */
interface PendingText {
  readonly forms: TextForms;
  readonly text: string;
  readonly next: PendingText | undefined;
}

/** Prepared row with its texts. Rows without any need no such object. */
class WatchedRow {
  constructor(
    readonly row: unknown,
    readonly prepared: unknown,
    readonly texts: PendingText,
  ) {}
}

/** Shuffle that fails instead of giving an order that may be wrong. */
export class OrderCheck implements Shuffle {
  private readonly orders = new Map<string, TextForms[]>();
  private readonly shuffle: Shuffle;
  private pending: PendingText | undefined;

  /** @param writeNote passes a note about a source on to later stages */
  constructor(
    private readonly step: ShuffleStep,
    shuffleOf: (step: ShuffleStep) => Shuffle,
    private readonly writeNote?: (note: string) => void,
  ) {
    this.shuffle = shuffleOf(this.watchedStep());
  }

  sender(side: number, emit: EmitText): Sender {
    const sender = this.shuffle.sender(side, emit);
    return {
      prepare: (row) => {
        const prepared = this.prepared(sender, row);
        return this.pending === undefined ? prepared : new WatchedRow(row, prepared, this.pending);
      },
      add(prepared) {
        if (!(prepared instanceof WatchedRow)) return sender.add(prepared);
        for (let each: PendingText | undefined = prepared.texts; each !== undefined; each = each.next)
          each.forms.note(each.text, prepared.row);
        sender.add(prepared.prepared);
      },
      get isFull() {
        return sender.isFull === true;
      },
      flush: () => {
        sender.flush?.();
        const orders = Array.from(this.orders, ([name, parts]) => [name, parts.map((part) => part.pack())] as const);
        if (orders.some(([, parts]) => parts.length > 0))
          emit(NOTES_KEY, JSON.stringify({ orders } satisfies OrderNote));
      },
    };
  }

  reduce(reduction: Reduction): void | Promise<void> {
    return this.shuffle.reduce(passingNotes(reduction, (notes) => this.check(notes)));
  }

  private prepared(sender: Sender, row: unknown): unknown {
    this.pending = undefined;
    return sender.prepare(row);
  }

  private watchedStep(): ShuffleStep {
    const { step } = this;
    if ('by' in step) return { ...step, by: this.watched(step.kind, step.by) };
    if (step.kind !== 'aggregate') return step;
    const fields = step.fields.map(([name, field]) => {
      if (!isOrdering(field)) return [name, field] as const;
      return [name, { ...field, value: this.watched(`${field.kind} for the field ${name}`, field.value!) }] as const;
    });
    return { ...step, fields };
  }

  private watched(name: string, by: RowFunction): RowFunction {
    const parts = this.orders.getOrInsert(name, []);
    const see = (text: unknown, at: number): void => {
      if (typeof text !== 'string') return;
      const forms = partAt(parts, at);
      if (!forms.isText) this.pending = { forms, text, next: this.pending };
    };
    return (row) => {
      const key = by(row);
      if (Array.isArray(key)) key.forEach(see);
      else see(key, 0);
      return key;
    };
  }

  private check(notes: Iterable<string>): void {
    const sources = new Sources();
    for (const text of notes) {
      const note = JSON.parse(text) as Note | OrderNote;
      if ('orders' in note) {
        for (const [name, parts] of note.orders)
          for (const [at, part] of parts.entries()) partAt(this.orders.get(name)!, at).merge(part);
      } else {
        sources.add(note);
        this.writeNote?.(text);
      }
    }
    for (const [name, parts] of this.orders) for (const forms of parts) this.checkPart(name, forms, sources);
  }

  private checkPart(name: string, forms: TextForms, sources: Sources): void {
    const examples = forms.misordered();
    if (examples.length === 0) return;
    const inputs = inputsOf(this.step);
    const { names, family } = forms;
    const isDoubted = (column: string): boolean => (doubtsAbout(column, inputs, sources) & family) !== 0;
    if (!(names.length === 0 ? [''] : names).every(isDoubted)) return;
    const source = userSource(String(this.step.origin.stack));
    throw badInput(
      `${name} would order ${family === NUMBERS ? 'numbers' : 'times'} as text, such as ${examples.map((text) => shown(text)).join(' and ')}, because they come from a file without types; ` +
        `give the column a type with columns or types of read, or with the step typed ('string' keeps it text)${source === undefined ? '' : ` (${source})`}`,
    );
  }
}

function partAt(parts: TextForms[], at: number): TextForms {
  while (parts.length <= at) parts.push(new TextForms());
  return parts[at]!;
}
