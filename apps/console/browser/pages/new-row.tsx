import { useState } from 'preact/hooks';
import type { Failure } from '../../src/api';
import { useWords } from '../context';
import { ChangeNotice, useOneAtATime } from '../parts/actions';
import { useDraft } from '../parts/drafts';
import { Panel } from '../parts/panel';
import { linkTo } from '../place';
import { call } from '../server';

const EXISTS: Failure = { kind: 'conflict', message: '' };

interface NewRowProps {
  /** Beginning of the new key. */
  readonly prefix: string;
  /** Link that closes the panel. */
  readonly closed: string;
  readonly added: (key: string) => void;
}

/** Form for a new key of the store. It never replaces a value. */
export function NewRow({ prefix, closed, added }: NewRowProps) {
  const all = useWords();
  const words = all.store;
  const subject = { href: linkTo('store', { add: 'key' }), label: words.addKey };
  const [draft, keep] = useDraft<{ key: string; text: string }>(subject);
  const { key, text } = draft ?? { key: prefix, text: '' };
  const [isSent, start] = useOneAtATime();
  const [problem, setProblem] = useState<Failure>();
  const save = async (): Promise<void> => {
    const answer = await call('addRow', { key, text });
    if ('failure' in answer) return setProblem(answer.failure);
    if (!answer.result.done) return setProblem(EXISTS);
    keep(undefined);
    added(key);
  };
  const submit = (event: Event): void => {
    event.preventDefault();
    start(save);
  };
  return (
    <Panel name="new-row" title={words.addKey} chosen="new" aside={<a href={closed}>{all.close}</a>}>
      <form onSubmit={submit}>
        <label>
          {words.newKey}
          <input
            required
            value={key}
            onInput={({ currentTarget }) => keep({ key: currentTarget.value, text })}
            readOnly={isSent}
            autocapitalize="off"
            spellcheck={false}
          />
        </label>
        <label>
          {words.value}
          <textarea
            rows={6}
            value={text}
            onInput={({ currentTarget }) => keep({ key, text: currentTarget.value })}
            readOnly={isSent}
            autocapitalize="off"
            spellcheck={false}
          />
        </label>
        <p class="buttons">
          <button class="primary" disabled={isSent}>
            {words.save}
          </button>
          {draft && (
            <button type="button" onClick={() => keep(undefined)}>
              {all.discard}
            </button>
          )}
        </p>
      </form>
      {problem && <ChangeNotice failure={problem} sentence={problem === EXISTS ? words.exists : undefined} />}
    </Panel>
  );
}
