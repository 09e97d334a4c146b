import { useState } from 'preact/hooks';
import type { Answer, ChosenRow as Row, Failure } from '../../src/api';
import { useWords } from '../context';
import { bytesText, durationText, timeText } from '../format';
import { ChangeNotice, Confirmed } from '../parts/actions';
import { type Edit, Editor, useEdit } from '../parts/editor';
import { Loaded, Panel } from '../parts/panel';
import { Value } from '../parts/table';
import { linkTo } from '../place';
import { call, useLive } from '../server';

const CHANGED: Failure = { kind: 'conflict', message: '' };

export interface ChosenRowProps {
  readonly name: string;
  /** Link that closes the panel. */
  readonly closed: string;
  /** Number whose change reads the key again at once. */
  readonly writes: number;
  readonly written: () => void;
}

/** Shows one key of the store, and lets the visitor edit or delete it. */
export function ChosenRow({ name: key, closed, writes, written }: ChosenRowProps) {
  const all = useWords();
  const words = all.store;
  const live = useLive('row', { key }, { version: writes });
  const [edit, setEdit] = useEdit({ href: linkTo('store', { key }), label: key });
  const [problem, setProblem] = useState<Failure>();
  const conclude = (answer: Answer<{ done: boolean }>): void => {
    setProblem('failure' in answer ? answer.failure : answer.result.done ? undefined : CHANGED);
    if ('result' in answer && answer.result.done) setEdit(undefined);
    written();
  };
  const switchTo = (next: Edit | undefined): void => {
    setProblem(undefined);
    setEdit(next);
  };
  const buttonsOf = ({ draft, version, json }: Row) => (
    <>
      <p class="buttons">
        {draft && (
          <button onClick={() => switchTo({ ...draft, original: draft.text, version, wasJson: json !== undefined })}>
            {words.edit}
          </button>
        )}
        <Confirmed
          label={words.delete}
          confirmation={words.reallyDelete}
          action={() => call('deleteRow', { key, version }).then(conclude)}
        />
      </p>
      {!draft && <p class="hint">{words.tooLarge}</p>}
    </>
  );
  return (
    <Panel name="value" title={words.value} chosen={key} aside={<a href={closed}>{all.close}</a>}>
      <code class="subject">{key}</code>
      <Loaded live={live}>
        {({ row }) =>
          row === undefined ? (
            <p class="empty">{all.noSuchKey}</p>
          ) : (
            <>
              <Facts row={row} />
              <Value of={{ ...row.value, text: row.json ?? row.value.text }} />
              {edit === undefined && buttonsOf(row)}
            </>
          )
        }
      </Loaded>
      {edit && (
        <Editor
          edit={edit}
          hint={edit.escaped ? words.escaped : undefined}
          typed={setEdit}
          save={() =>
            call('saveRow', { key, version: edit.version, text: edit.text, escaped: edit.escaped }).then(conclude)
          }
          cancel={() => switchTo(undefined)}
        />
      )}
      {problem && <ChangeNotice failure={problem} sentence={problem === CHANGED ? words.changed : undefined} />}
    </Panel>
  );
}

function Facts({ row: { value, writtenMs, expiry, version } }: { row: Row }) {
  const words = useWords().store;
  const facts = [
    [words.size, bytesText(value.bytes)],
    [words.written, timeText(writtenMs)],
    [words.expires, expiry ? words.expiresAt(timeText(expiry.atMs), durationText(expiry.leftMs)) : words.never],
    [words.version, version],
  ];
  return (
    <dl>
      {facts.map(([name, text]) => (
        <div>
          <dt>{name}</dt>
          <dd>{text}</dd>
        </div>
      ))}
    </dl>
  );
}
