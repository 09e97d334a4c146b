import { useEffect, useRef, useState } from 'preact/hooks';
import type { Answer, ChosenRow as Row, Draft, Failure } from '../../src/api';
import { useWords } from '../context';
import { bytesText, durationText, timeText } from '../format';
import { Confirmed } from '../parts/confirmed';
import { Loaded, Notice, Panel } from '../parts/panel';
import { Value } from '../parts/table';
import { call, useLive } from '../server';

/** Value in the editor, with the version from which the edit began. */
export interface Edit extends Draft {
  readonly version: string;
  /** Whether the editor asks before it saves a text that is not JSON. */
  readonly wasJson?: boolean;
}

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
  const [edit, setEdit] = useState<Edit>();
  const [problem, setProblem] = useState<Failure | 'changed'>();
  const conclude = (answer: Answer<{ done: boolean }>): void => {
    setProblem('failure' in answer ? answer.failure : answer.result.done ? undefined : 'changed');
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
          <button onClick={() => switchTo({ ...draft, version, wasJson: json !== undefined })}>{words.edit}</button>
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
          save={(text) => call('saveRow', { key, ...edit, text }).then(conclude)}
          cancel={() => switchTo(undefined)}
        />
      )}
      {problem &&
        (problem === 'changed' ? (
          <Notice failure={{ kind: 'conflict', message: '' }} sentence={words.changed} />
        ) : (
          <Notice failure={problem} sentence={problem.kind === 'unavailable' ? all.notDone : undefined} />
        ))}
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

interface EditorProps {
  readonly edit: Edit;
  readonly hint: string | undefined;
  readonly save: (text: string) => Promise<void>;
  readonly cancel: () => void;
}

export function Editor({ edit, hint, save, cancel }: EditorProps) {
  const all = useWords();
  const words = all.store;
  const [text, setText] = useState(edit.text);
  const [isSent, setSent] = useState(false);
  const field = useRef<HTMLTextAreaElement>(null);
  useEffect(() => field.current?.focus(), []);
  const breaksJson = edit.wasJson === true && !edit.escaped && !isJson(text);
  const submit = (event: Event): void => {
    event.preventDefault();
    setSent(true);
    void save(text).finally(() => setSent(false));
  };
  return (
    <form onSubmit={submit}>
      <textarea
        ref={field}
        rows={8}
        value={text}
        onInput={({ currentTarget }) => setText(currentTarget.value)}
        aria-label={words.newValue}
        autocapitalize="off"
        spellcheck={false}
      />
      {hint && <p class="hint">{hint}</p>}
      {breaksJson && <p class="notice">{words.noLongerJson}</p>}
      <p class="buttons">
        {breaksJson ? (
          // The key withdraws the question when the text changes, so that the confirmation cannot save an older text.
          <Confirmed key={text} label={words.save} confirmation={words.reallySave} action={() => save(text)} />
        ) : (
          <button class="primary" disabled={isSent}>
            {words.save}
          </button>
        )}
        <button type="button" class="leave" onClick={cancel}>
          {all.cancel}
        </button>
      </p>
    </form>
  );
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
