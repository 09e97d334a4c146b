import type { ComponentChildren } from 'preact';
import type { Shown } from '../../src/api';
import { partsOf } from '../../src/key-parts';
import { useWords } from '../context';
import { bytesText } from '../format';

/** Heading, content and classes of a column. The class `number` aligns to the right, and `wide` marks a column that a phone has no room for. */
export type Column<Row> = readonly [heading: string, cell: (row: Row) => ComponentChildren, classes?: string];

interface TableProps<Row> {
  readonly rows: readonly Row[];
  readonly columns: readonly (Column<Row> | false)[];
  /** Returns a stable key for a row, so that the row keeps the focus after a refresh. */
  readonly nameOf: (row: Row) => string;
  readonly chosen?: string | undefined;
  /** Sentence that replaces a table without rows. */
  readonly empty: string;
}

export function Table<Row>({ rows, columns, nameOf, chosen, empty }: TableProps<Row>) {
  if (rows.length === 0) return <p class="empty">{empty}</p>;
  const shown = columns.filter((column) => column !== false);
  // On a phone, each row of such a table takes several lines, and each cell shows its heading.
  const isStacked = shown.some(([, , classes]) => classes?.includes('wide'));
  return (
    <table class={isStacked ? 'stacked' : undefined}>
      <thead>
        <tr>
          {shown.map(([heading, , classes]) => (
            <th scope="col" class={classes}>
              {heading}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr key={nameOf(row)} class={nameOf(row) === chosen ? 'chosen' : undefined}>
            {shown.map(([heading, cell, classes]) => (
              <td class={classes} data-heading={heading}>
                {cell(row)}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** Shows a key or a value on one line. */
export function Bytes({ of, href }: { of: Shown; href?: string }) {
  const words = useWords();
  if (of.bytes === 0) return <span class="faint">{words.emptyValue}</span>;
  const text = of.cut ? `${of.text}…` : of.text;
  if (href === undefined || of.cut) return <code class="line">{text}</code>;
  return (
    <a class="line" href={href}>
      <code>{text}</code>
    </a>
  );
}

/** Shows a key of a list as a link on one line. If the line is too short, the parts that other keys have too are cut first. */
export function ListedKey({ of, among, href }: { of: Shown; among: readonly { key: Shown }[]; href: string }) {
  const keys = among.map(({ key }) => key.text);
  const [ofAll, ofSome, own] = partsOf(of.text, keys);
  // A screen reader would take the parts for words, so the title names the link.
  return (
    <a class="line key" href={href} title={of.text}>
      {ofAll && (
        <code class="of-all" aria-hidden="true">
          {ofAll}
        </code>
      )}
      {ofSome && (
        <code class="of-some" aria-hidden="true">
          {ofSome}
        </code>
      )}
      <code aria-hidden="true">{own}</code>
    </a>
  );
}

/** Shows a value in a box, and says how much of the value is missing. */
export function Value({ of }: { of: Shown }) {
  const words = useWords();
  return (
    <>
      <pre tabIndex={0}>{of.bytes === 0 ? words.emptyValue : of.text}</pre>
      {of.cut && <p class="hint">{words.cutValue(bytesText(of.bytes))}</p>}
    </>
  );
}

export function Progress({ share, label }: { share: number; label: string }) {
  return <progress value={share} aria-label={label} />;
}
