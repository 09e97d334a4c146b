import { pause, UNLIMITED, type WaitPorts } from '@synod/runtime';
import type { RecordSchema } from '../api/declarations';
import { alterationsOf } from './alterations';
import type { Path } from './paths';
import { firstPathOf, trial } from './validation';

/** Time in which `Date.now()` is sure to advance, although a timer may fire up to a millisecond early. */
const CLOCK_STEP_US = 2_000;

/** Check of the rule `schemas-return-their-output`: a schema accepts its own output, and returns it unchanged. */
export class ConversionCheck {
  /** Schemas that have returned an output unchanged at a later time. */
  private readonly timeless = new WeakSet<RecordSchema>();

  constructor(private readonly waits: WaitPorts) {}

  /** Returns a field in which a schema refuses or changes its own output; undefined if the schema describes that output. */
  async convertedField(schema: RecordSchema, output: unknown): Promise<Path | undefined> {
    // A transform that reads the clock would pass if both runs fell into one millisecond. So the check waits, until a schema has passed once.
    if (!this.timeless.has(schema)) await pause(this.waits, UNLIMITED, CLOCK_STEP_US);
    const { value, issues } = await trial(schema, output);
    const field = issues === undefined ? alterationsOf(output, value)[0]?.field : firstPathOf(issues);
    if (field === undefined) this.timeless.add(schema);
    return field;
  }
}
