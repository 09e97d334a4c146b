import type { Row } from '@synod/messages';
import { partitionPoint } from '@synod/runtime';
import { parseOperators } from '../conditions/condition-json';
import { type DeclaredIndex, type Definition, encodeDefinition } from '../definition';
import { withDeclaration } from '../rules/declaring';
import { Layout } from '../layout';
import { type Plan, planOf } from '../plans/planner';
import { queryOf } from '../plans/query';
import type { QueryScope } from '../queries/execution';
import { runStep } from '../queries/remote-step';
import { decodeStep } from '../queries/step-text';
import { StepRecord } from '../queries/step-record';
import { type Fields, stringifyRecord } from '../record-json';
import type { RowView } from '../row-view';
import { type StepView, stepViewOf } from '../step-view';
import { packed, unpacked } from '../tuple';
import { SpreadRecords } from './spread-records';

export type Indexes = Readonly<Record<string, string[] | (Pick<DeclaredIndex, 'fields'> & Partial<DeclaredIndex>)>>;

/** Frozen, because `query-cursors-2.txt` needs it. */
const cursorSecret = Buffer.alloc(64, 'the secret of the things').toString('base64');

/** Collection with the key `id` whose rows lie in an array. Its steps pass through the encodings of a node. */
export class ArrayCollection implements QueryScope {
  readonly layout = new Layout('things');
  readonly definition: Definition;
  readonly view: RowView;
  /** Record of the latest step. Each step takes 1 ms. */
  latestStep: StepRecord | undefined;
  readonly warnings: string[] = [];
  /** Work so far: steps, pauses, rows that were read, and the size of all answers. */
  readonly work = { steps: 0, pauses: 0, rows: 0, answerBytes: 0 };
  /** View of the node that runs the steps. */
  private atNode: StepView;

  constructor(indexes: Indexes, records: readonly Fields[] = []) {
    const { layout, work } = this;
    const declared = Object.entries(indexes).map(([name, index]) => ({
      name,
      unique: false,
      ...(Array.isArray(index) ? { fields: index } : index),
    }));
    this.definition = {
      ...withDeclaration(layout.name, undefined, { key: ['id'], indexes: declared }),
      cursorSecret,
      hadPlainCursors: true,
    };
    const rows = this.rowsOf(records);
    const keys = [...rows.keys()].sort();
    const numberOf = (bound: string): number => partitionPoint(keys.length, (at) => (keys[at] as string) < bound);
    const view: RowView = {
      read(wanted) {
        work.rows += wanted.length;
        return Promise.resolve(wanted.map((key) => rows.get(packed(key))));
      },
      scan({ start, end, reverse }, limit) {
        const range = keys.slice(numberOf(packed(start)), numberOf(packed(end)));
        const page = (reverse ? range.reverse() : range).slice(0, limit).map((key) => rows.get(key) as Row);
        work.rows += page.length;
        return Promise.resolve({ rows: page, after: range.length > limit ? page.at(-1)?.key : undefined });
      },
    };
    this.atNode = { ...stepViewOf(view, layout), pause: () => void work.pauses++ };
    const delegate = async (_key: Buffer, step: string): Promise<Buffer> => {
      const decoded = decodeStep(layout, step);
      this.latestStep = new StepRecord(layout, decoded.spent, () => ({ timeUs: 1_000, cpuUs: 100 }));
      const answer = await runStep(this.atNode, layout, decoded, this.latestStep);
      work.steps++;
      work.answerBytes += answer.length;
      return answer;
    };
    this.view = { ...view, delegate };
  }

  readonly warn = (_name: string, problem: string): void => void this.warnings.push(problem);

  /** Moves the records to several nodes. */
  split(): SpreadRecords {
    const spread = new SpreadRecords(this.atNode, this.layout);
    this.atNode = spread.view;
    return spread;
  }

  /** @param where condition in its JSON form */
  plan(where: Fields, options?: object): Plan {
    return planOf(this.layout, this.definition, queryOf(this.layout, parseOperators(stringifyRecord(where)), options));
  }

  rowsOf(records: readonly Fields[]): Map<string, Row> {
    const { layout, definition } = this;
    const rows = new Map<string, Row>();
    const put = (key: Buffer, value: Buffer): unknown => rows.set(packed(key), { key, value, version: 1n });
    put(layout.prefix, encodeDefinition(definition));
    for (const record of records) {
      const place = layout.recordPlace(definition.key, record);
      put(layout.keyAt(place), layout.recordValue(stringifyRecord(record), []));
      for (const entry of definition.indexes.flatMap((index) => layout.entriesOf(index, place, record, definition.key)))
        put(layout.keyAt(entry.place), unpacked(entry.value));
    }
    return rows;
  }
}
