// Finds the dialect and the header of a table from its first rows. The plain reading comes first: if the rows fit the first line, that
// line is the header. Any other reading needs strong evidence, and is reported. In doubt, the job stops and names the option that decides.
import { isUtf8 } from 'node:buffer';
import type { Reading } from '../settings/reading';
import { badInput } from '../attempt/failure';
import { unescapeFormula } from '../manifest/formulas';
import { csvFields, CsvScanner, type Dialect } from './csv';
import { invalidText } from './encodings';
import type { PlacedReading } from './file-reading';
import { checkHeader, namesValues, provenTitles, quotesValues, titleRows } from './find-header';
import { Table } from './table';
import { decoded, fits, type Head, type Row, type Sample, SAMPLE_ROWS, sampleWith, shown } from './table-sample';

const DELIMITERS = [',', ';', '\t', '|'];
/** First line by which a file tells Excel its delimiter. */
const SEPARATOR_LINE = /^"?sep=([\t !#-~])"?[,;\t]*(?:\r\n?|\n|$)/i;
/** Name of a CSV file that a job has written, but whose manifest is gone or does not describe it. Each of its rows is a record. */
const JOB_PART = /(?:^|\/)part-\d{5,}\.csv(?:\.gz)?$/;

/**
 * Returns the table in a document, and the offset of its first record. Returns undefined if the head is too short to tell.
 * @param from offset after the byte order mark
 * @param usual delimiter that the format implies
 */
export function detectTable(
  head: Head,
  from: number,
  usual: string,
  reading: PlacedReading,
): { table: Table; start: number } | undefined {
  if (isReadAsWritten(reading)) return ownTableIn(head, from, reading);
  const text = head.bytes.toString('latin1');
  const separatorLine = SEPARATOR_LINE.exec(text.slice(from, from + 1_000));
  let start = from + (reading.skipLines ? 0 : (separatorLine?.[0].length ?? 0));
  const line = /[^\r\n]*(?:\r\n?|\n|$)/y;
  for (let count = reading.skipLines ?? 0; count > 0 && start < text.length; count--) {
    line.lastIndex = start;
    start += line.exec(text)![0].length;
  }
  const sampleOf = (delimiter: string): Sample => sampleWith(head, start, delimiter, reading);
  const given = reading.delimiter ?? separatorLine?.[1];
  const samples = (given === undefined ? DELIMITERS.filter((it) => it === usual || text.includes(it)) : [given]).map(
    sampleOf,
  );
  const sample = samples.length === 1 ? samples[0]! : bestDelimiter(head.name, usual, samples, reading);
  if (sample.rows.length < 2 && !head.complete) return undefined;
  const found = tableIn(
    head.name,
    sample,
    reading,
    samples.filter((other) => other !== sample),
  );
  // Without a header, the empty rows at the top may be rows of nulls.
  const keepsTop = reading.stage !== undefined && (reading.header === false || typeof reading.header === 'object');
  return { table: found.table, start: keepsTop ? start : (found.start ?? text.length) };
}

/** Reports whether a file is a CSV part of an output, and no option asks for another reading of it. */
function isReadAsWritten({ own, delimiter, header = true, skipLines = 0, quotes = 'doubled' }: PlacedReading): boolean {
  if (own?.format !== 'csv') return false;
  return (delimiter ?? own.delimiter) === own.delimiter && header === true && skipLines === 0 && quotes === 'doubled';
}

/** Returns the table in a part whose manifest tells how it was written. Nothing is detected, and no line is skipped. */
function ownTableIn(
  { name, bytes, complete }: Head,
  from: number,
  reading: PlacedReading,
): { table: Table; start: number } | undefined {
  const { delimiter = ',', escapeFormulas: hasEscapes = false } = reading.own!;
  const dialect: Dialect = { delimiter, quotes: 'doubled', trim: reading.trim ?? false };
  const scanner = new CsvScanner(bytes, dialect);
  const end = scanner.rowEnd(from);
  const start = scanner.nextRow(end);
  if (start === bytes.length && !complete) return undefined;
  const fields = headerNames(name, bytes.toString('latin1', from, end), dialect, { ...reading, trim: dialect.trim });
  const names = hasEscapes ? fields.map(unescapeFormula) : fields;
  const emptyRows = names.length === 1 ? 'all' : 'with-bytes';
  const guesses = { titleLines: 0, remarks: [] };
  return {
    table: new Table(name, { dialect, names, header: undefined, emptyRows, hasEscapes, guesses }, reading),
    start,
  };
}

/** @param rivals the same rows with other delimiters */
function tableIn(
  file: string,
  sample: Sample,
  reading: PlacedReading,
  rivals: readonly Sample[],
): { table: Table; start: number | undefined } {
  const { header, skipLines, format, invalidUtf8 } = reading;
  const fromJob = JOB_PART.test(file);
  const titleLines = skipLines === undefined && !fromJob ? titleRows(file, sample, reading) : 0;
  const rows = sample.rows.slice(titleLines);
  const dialect = { ...sample.dialect, trim: reading.trim ?? (sample.dialect.trim || isPadded(rows, sample.dialect)) };
  if (reading.quotes === undefined) refuseBareEscapes(file, rows, dialect);
  const remarks = sample.rows
    .slice(0, titleLines)
    .map((title) => `skipped the title ${shown(title)} of ${file}; input.skipLines overrides this`);
  if (dialect.trim && reading.trim === undefined)
    remarks.push(`dropped the spaces around the fields of ${file}; input.trim overrides this`);
  const others = sample.width === 1 ? rivals : [sample];
  const isUndecided = titleLines === 0 && skipLines === undefined && header === undefined && !fromJob;
  if (isUndecided && others.some((other) => provenTitles(other) > 0))
    throw badInput(
      `the first line of ${file}, ${shown(rows[0]!)}, could be a title; set input.header to true if it is the header, and otherwise set input.skipLines`,
    );
  const emptyRows = fromJob ? 'with-bytes' : 'none';
  const hasEscapes = reading.own?.escapeFormulas === true;
  const form = { dialect, header: undefined, emptyRows, hasEscapes, guesses: { titleLines, remarks } } as const;
  const [first] = rows;
  if (first === undefined && typeof header === 'object' && reading.stage !== undefined)
    return { table: new Table(file, { ...form, names: header }, reading), start: undefined };
  if (first === undefined)
    return { table: new Table(file, { ...form, names: [] }, { format, invalidUtf8 }), start: undefined };
  if (header === false || typeof header === 'object') {
    const names = header || Array.from({ length: sample.width }, (_, at) => `column${at + 1}`);
    return { table: new Table(file, { ...form, names }, reading), start: first.start };
  }
  const certain = header === true || (fromJob && quotesValues(first, dialect.delimiter));
  if (!certain) checkHeader(file, rows);
  const names = headerNames(file, first.text, dialect, reading);
  const table = new Table(file, { ...form, names, header: fromJob ? undefined : decoded(first.text) }, reading);
  return { table, start: first.next };
}

function bestDelimiter(file: string, usual: string, samples: readonly Sample[], reading: Reading): Sample {
  // Quotes show where fields begin and end, as in `a;"b,c"`.
  const proper = samples.filter((sample) => sample.width > 1 && fits(sample) && !hasStrayQuotes(sample));
  if (proper.length === 1 && samples.some((sample) => sample.rows[0]?.text.includes('"'))) return proper[0]!;
  const expected = samples.find(({ dialect }) => dialect.delimiter === usual)!;
  const others = samples.filter((sample) => sample !== expected && sample.width > 1);
  if (fits(expected) && expected.width > 1) {
    const rival = others.find((other) => usual === ',' && fits(other) && hasDecimalCommas(other));
    if (rival !== undefined) throw ambiguous(file, expected, rival);
    return expected;
  }
  if (fits(expected) && !samples.some((sample) => (sample.rows[0]?.cells.length ?? 0) > 1 && sample.width > 1)) {
    const mayHaveTitle = reading.header === undefined && reading.skipLines === undefined;
    return (mayHaveTitle ? others.find(isTitledTable) : undefined) ?? expected;
  }
  // A delimiter that also divides the first row beats one that occurs only in the values, such as a decimal comma.
  const score = ({ rows, width, fitting }: Sample): number =>
    (width > 1 ? fitting : 0) +
    (width > 1 && rows[0]?.cells.length === width && fitting > 0.7 * rows.length ? SAMPLE_ROWS : 0);
  const [best = expected, second = expected] = samples.toSorted((a, b) => score(b) - score(a));
  if (score(best) === 0) {
    return [expected, ...samples].find(({ rows }) => (rows[0]?.cells.length ?? 0) > 1) ?? expected;
  }
  if (best === second || score(best) > score(second)) return best;
  if (usual === '\t' && score(expected) === score(best)) return expected;
  throw ambiguous(file, best, second);
}

function ambiguous(file: string, ...samples: readonly Sample[]): Error {
  const [one, other] = samples.map(({ dialect }) => JSON.stringify(dialect.delimiter));
  return badInput(`both ${one} and ${other} could be the delimiter of ${file}; set input.delimiter`);
}

/** Reports whether the first row has a quote inside a field that does not begin with one. */
function hasStrayQuotes({ rows, dialect: { delimiter } }: Sample): boolean {
  const quoted = new RegExp(`(?<=^|[${delimiter}]) *(?:"[^"]*")+`, 'g');
  return rows[0]!.text.replace(quoted, '').includes('"');
}

/** Reports whether every comma below the first row lies inside a number. */
function hasDecimalCommas({ rows }: Sample): boolean {
  const cells = rows.slice(1).flatMap((row) => row.cells.filter((cell) => cell.includes(',')));
  return cells.length > 0 && cells.every((cell) => /^[-+]?[\d. ]+,\d+\D{0,4}$/.test(cell));
}

/** Reports whether lines that also read as one column are clearly a table below a title. */
function isTitledTable(sample: Sample): boolean {
  const { rows, width } = sample;
  const count = provenTitles(sample);
  const table = rows.slice(count);
  if (count === 0 || table.some(({ cells }) => cells.length !== width)) return false;
  return (table[0]!.afterEmptyRow && (width > 2 || namesValues(table))) || (width > 2 && rows[0]!.text.includes(' '));
}

/** Reports whether a space follows every delimiter of some rows. */
function isPadded(rows: readonly Row[], { delimiter }: Dialect): boolean {
  const fieldsOf = ({ text }: Row): string[] =>
    text
      .replace(/"[^"]*"/g, 'x')
      .split(delimiter)
      .slice(1);
  if (delimiter === ' ' || rows[0] === undefined || !fieldsOf(rows[0]).some((field) => /^ +\S/.test(field)))
    return false;
  return rows.flatMap(fieldsOf).every((field) => field === '' || field.startsWith(' '));
}

/** Fails the job at a field such as `say \"hi\"`, which is valid with and without escapes. */
function refuseBareEscapes(file: string, rows: readonly Row[], { quotes }: Dialect): void {
  if (quotes === 'backslash') return;
  const escaped = rows.find(({ text }) => text.includes('\\"') && !/(?<!\\)"/.test(text));
  if (escaped === undefined) return;
  throw badInput(
    `in the row ${shown(escaped)} of ${file}, a backslash could escape the quote; set input.quotes to 'backslash' or to 'doubled'`,
  );
}

function headerNames(file: string, text: string, dialect: Dialect, { invalidUtf8, trim }: Reading): string[] {
  if (invalidUtf8 === 'fail' && !isUtf8(Buffer.from(text, 'latin1')))
    throw badInput(invalidText(`the header of ${file}`));
  try {
    return csvFields(decoded(text), { ...dialect, trim: trim ?? true });
  } catch (error) {
    throw badInput(`the header row of ${file} is invalid: ${(error as Error).message}`);
  }
}
