import { gzipSync } from 'node:zlib';
import { CSV_TOKENS, fuzz } from '@synod/harness';
import { LINE_SEPARATORS } from '@synod/mapreduce';
import { AttemptError } from '../attempt/failure';
import { memorySource } from '../testing/memory-source';
import { Records } from '../user/subjects';
import { certainRowEnd, CsvScanner, type Dialect, lastRowEnd } from './csv';
import { OpenedFile } from './opened-file';

const TABLES = [
  'id,name,note\n1,"Hopper, Grace","said ""no""\ntwice"\n2,Ada,5" disk\n3,,\n',
  '\ufeffSales 2030\r\n\r\nid;price;city\r\n1;1,5;Köln\r\n2;2,5;"北京"\r\n;;\r\n',
  'sep=|\nid|text\n1|a\n2|b',
  'id\ttext\r1\tone\r2\ttwo\r',
  'id, text\n1, "a, b"\n2, "c"\n',
  'id,text\n1,"a \\"b\\" c"\n2,"d"\n',
];
const texts = TABLES.map((text) => Buffer.from(text));

/** Detects the layout of a table and parses its rows, as a map task does. */
async function rowsOf(content: Buffer): Promise<unknown[]> {
  const file = new OpenedFile(memorySource(content), Buffer.from('f.csv'), { format: 'auto', invalidUtf8: 'fail' });
  const rows: unknown[] = [];
  try {
    const layout = await file.inspect();
    if (layout === 'parquet') return rows;
    const { document } = layout;
    for await (const chunk of file.chunks(layout, { start: 0, end: content.length }, LINE_SEPARATORS)) {
      const bytes = Buffer.from(chunk.bytes);
      const records = new Records({ document, offset: chunk.offset, bytes, position: 0 });
      for (let span = records.next(); span !== undefined; span = records.next())
        rows.push(document.table?.parse(bytes.toString(undefined, span.start, span.end), span));
    }
    return rows;
  } finally {
    await file.close();
  }
}

it('a changed table is read or rejected', () =>
  fuzz({
    samples: [...texts, Buffer.from(TABLES[1]!, 'utf16le'), gzipSync(texts[0]!, { level: 0 })],
    tokens: CSV_TOKENS,
    parse: rowsOf,
    // A malformed row throws a SyntaxError into the job, as a malformed line of JSON does.
    isOwnError: (error) => error instanceof AttemptError || error instanceof SyntaxError,
  }));

it('a changed table is cut only between rows', () => {
  const dialects: Dialect[] = [
    { delimiter: ',', quotes: 'doubled', trim: false },
    { delimiter: ',', quotes: 'backslash', trim: true },
    { delimiter: ';', quotes: 'none', trim: false },
  ];
  const parse = (bytes: Buffer): void => {
    for (const dialect of dialects) {
      const scanner = new CsvScanner(bytes, dialect);
      const starts = [0];
      while (starts.at(-1)! < bytes.length) starts.push(scanner.nextRow(scanner.rowEnd(starts.at(-1)!)));
      const from = bytes.length >> 2;
      const certain = certainRowEnd(bytes.subarray(from, -1), dialect);
      expect(starts).toContain(lastRowEnd(bytes.subarray(0, 3 * from), dialect));
      if (certain !== undefined) expect(starts).toContain(from + certain);
    }
  };
  return fuzz({ samples: texts, tokens: CSV_TOKENS, parse, isOwnError: () => false });
});
