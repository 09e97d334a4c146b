import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { Draft } from '../../src/api';
import { useWords } from '../context';
import { Confirmed, useOneAtATime } from './actions';
import { type Subject, useDraft } from './drafts';

/** Value in the editor, with the version and the text from which the edit began. */
export interface Edit extends Draft {
  readonly version: string;
  readonly original: string;
  /** Whether the editor asks before it saves a text that is not JSON. */
  readonly wasJson?: boolean;
}

/** Returns the edit of a key or a record, and a function that replaces it. An edit with a changed text is kept as a draft. */
export function useEdit(subject: Subject): [edit: Edit | undefined, setEdit: (next: Edit | undefined) => void] {
  const [draft, keep] = useDraft<Edit>(subject);
  const [unchanged, setUnchanged] = useState<Edit>();
  const setEdit = (next: Edit | undefined): void => {
    const isChanged = next?.text !== next?.original;
    keep(isChanged ? next : undefined);
    setUnchanged(isChanged ? undefined : next);
  };
  return [draft ?? unchanged, setEdit];
}

interface EditorProps {
  readonly edit: Edit;
  readonly hint: string | undefined;
  readonly typed: (edit: Edit) => void;
  readonly save: () => Promise<void>;
  readonly cancel: () => void;
}

export function Editor({ edit, hint, typed, save, cancel }: EditorProps): JSX.Element {
  const all = useWords();
  const words = all.store;
  const { text } = edit;
  const [isSent, start] = useOneAtATime();
  const field = useRef<HTMLTextAreaElement>(null);
  useEffect(() => field.current?.focus(), []);
  const breaksJson = edit.wasJson === true && !edit.escaped && !isJson(text);
  const submit = (event: Event): void => {
    event.preventDefault();
    start(save);
  };
  return (
    <form onSubmit={submit}>
      <textarea
        ref={field}
        rows={8}
        value={text}
        onInput={({ currentTarget }) => typed({ ...edit, text: currentTarget.value })}
        readOnly={isSent}
        aria-label={words.newValue}
        autocapitalize="off"
        spellcheck={false}
      />
      {hint && <p class="hint">{hint}</p>}
      {breaksJson && <p class="notice">{words.noLongerJson}</p>}
      <p class="buttons">
        {breaksJson && !isSent ? (
          // The key withdraws the question when the text changes, so that the confirmation cannot save an older text.
          <Confirmed key={text} label={words.save} confirmation={words.reallySave} action={async () => start(save)} />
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
