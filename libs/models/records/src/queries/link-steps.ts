// One request runs the first step of a relation's query for many parents. The node answers for
// as many parents as fit into the bounds of one step, and the client asks again for the rest.
import { ByteReader, ByteWriter, SynodError } from '@synod/runtime';
import { allEnded } from '../all-ended';
import { CONDITION_MAX } from '../conditions/operators';
import { QueryError } from '../field-error';
import { fieldsOf } from '../plans/query';
import { type Match, readMatch, sizeOf, type StepResult, writeMatch } from './step';
import { isPlain, parseStored, stringifyRecord } from '../record-json';
import type { Subtotal } from '../totals/totals';
import { decodeTuple, NULL, packed, unpacked } from '../tuple';
import { type Link, linkText } from '../relations/links';
import { INCLUDE_MAX } from '../relations/relation';

/** Fields of a relation, and their values for each parent. */
export interface StepLinks {
  readonly fields: readonly string[];
  readonly values: readonly (readonly unknown[][])[];
}

export interface EncodedLinks {
  readonly fields: readonly string[];
  /** Base64 of one tuple with the values of all parents. A null ends the values of each field, because no link has one. */
  readonly tuple: string;
}

/** Result of one parent; undefined if the step's choice does not fit that parent, whom the client must then plan. */
export type LinkResult = StepResult | undefined;

/** First byte of an encoded `LinkResult`. */
const STATE = { unfit: 0, ended: 1, paused: 2, pausedInGroup: 3 } as const;
/** Bit of that byte for a result that begins with subtotals. */
const HAS_SUBTOTALS = 0x80;
/** Size of the results, and units of a walk's work, at which the node begins no further parent. */
const ANSWER = { bytes: 2 << 20, work: 32 << 20 } as const;
/** Numbers of walks that run at once. In a split collection, each may wait for another node. */
const WAVE = { first: 4, max: 16 } as const;

export function encodeLinks(fields: readonly string[], links: readonly Link[]): EncodedLinks {
  return { fields, tuple: unpacked(links.map(linkText).join(NULL) + NULL).toString('base64') };
}

/** @throws {QueryError} */
export function decodeLinks(links: unknown): StepLinks {
  if (!isPlain(links) || typeof links['tuple'] !== 'string') throw malformed();
  const fields = fieldsOf(links['fields'], 'a relation');
  const values: unknown[][][] = [];
  let link: unknown[][] = [];
  let list: unknown[] = [];
  let count = 0;
  for (const value of valuesIn(links['tuple'])) {
    if (value !== null) {
      if (++count > CONDITION_MAX.values) throw malformed();
      list.push(value);
      continue;
    }
    if (list.length === 0) throw malformed();
    link.push(list);
    list = [];
    if (link.length !== fields.length) continue;
    values.push(link);
    link = [];
  }
  if (fields.length > INCLUDE_MAX.fields || values.length === 0 || link.length + list.length > 0) throw malformed();
  return { fields, values };
}

function valuesIn(base64: string): unknown[] {
  try {
    return decodeTuple(packed(Buffer.from(base64, 'base64')));
  } catch (error) {
    throw error instanceof SynodError ? malformed() : error;
  }
}

function malformed(): QueryError {
  return new QueryError('the step of the relation is malformed or too large');
}

/**
 * Returns the results of the first parents: at least one.
 * @param run runs the step of one parent, and returns its result with its units of work
 */
export async function stepLinks(
  { values }: StepLinks,
  run: (link: readonly unknown[][]) => Promise<{ readonly result: LinkResult; readonly work: number }>,
): Promise<LinkResult[]> {
  const results: LinkResult[] = [];
  let [bytes, work] = [0, 0];
  for (let width: number = WAVE.first; width > 0 && results.length < values.length;) {
    for (const step of await allEnded(values.slice(results.length, results.length + width).map(run))) {
      if (bytes >= ANSWER.bytes) return results;
      results.push(step.result);
      for (const match of step.result?.matches ?? []) bytes += sizeOf(match);
      for (const subtotal of step.result?.subtotals ?? []) bytes += stringifyRecord({ subtotal }).length;
      work += step.work;
    }
    const usedShare = Math.max(bytes / ANSWER.bytes, work / ANSWER.work);
    width = Math.min(WAVE.max, Math.ceil(results.length / usedShare) - results.length);
  }
  return results;
}

export function encodeResults(results: readonly LinkResult[]): Buffer {
  const to = new ByteWriter();
  for (const result of results) {
    if (result === undefined) {
      to.byte(STATE.unfit);
      continue;
    }
    const { matches, subtotals, count, rejected, sorted, isGroupOpen, resume } = result;
    const state = resume === undefined ? STATE.ended : isGroupOpen ? STATE.pausedInGroup : STATE.paused;
    if (subtotals.length === 0) to.byte(state);
    else to.byte(state | HAS_SUBTOTALS).blob(Buffer.from(stringifyRecord({ subtotals })));
    to.varint(count).varint(rejected).varint(sorted).varint(matches.length);
    for (const match of matches) writeMatch(to, match);
    if (resume !== undefined) to.blob(unpacked(resume.group)).varint(resume.run).blob(unpacked(resume.place));
  }
  return to.finish();
}

export function decodeResults(bytes: Buffer): LinkResult[] {
  const from = new ByteReader(bytes, 'results of a relation');
  const results: LinkResult[] = [];
  while (!from.isAtEnd) results.push(readResult(from));
  return results;
}

function readResult(from: ByteReader): LinkResult {
  const head = from.byte();
  const state = head & ~HAS_SUBTOTALS;
  if (state === STATE.unfit) return undefined;
  const subtotals = head === state ? [] : (parseStored(from.blob().toString())['subtotals'] as Subtotal[]);
  const count = from.varint();
  const rejected = from.varint();
  const sorted = from.varint();
  const matches: Match[] = [];
  for (let left = from.varint(); left > 0; left--) matches.push(readMatch(from));
  const resume =
    state === STATE.ended ? undefined : { group: packed(from.blob()), run: from.varint(), place: packed(from.blob()) };
  return { matches, subtotals, count, rejected, sorted, isGroupOpen: state === STATE.pausedInGroup, resume };
}
