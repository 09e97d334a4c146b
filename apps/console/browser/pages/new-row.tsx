import { useState } from 'preact/hooks';
import type { Failure } from '../../src/api';
import { useWords } from '../context';
import { Notice, Panel } from '../parts/panel';
import { call } from '../server';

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
  const [key, setKey] = useState(prefix);
  const [text, setText] = useState('');
  const [isSent, setSent] = useState(false);
  const [problem, setProblem] = useState<Failure | 'exists'>();
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    setSent(true);
    const answer = await call('addRow', { key, text });
    setSent(false);
    if ('failure' in answer) setProblem(answer.failure);
    else if (answer.result.done) added(key);
    else setProblem('exists');
  };
  return (
    <Panel name="new-row" title={words.addKey} chosen="new" aside={<a href={closed}>{all.close}</a>}>
      <form onSubmit={(event) => void submit(event)}>
        <label>
          {words.newKey}
          <input
            required
            value={key}
            onInput={({ currentTarget }) => setKey(currentTarget.value)}
            autocapitalize="off"
            spellcheck={false}
          />
        </label>
        <label>
          {words.value}
          <textarea
            rows={6}
            value={text}
            onInput={({ currentTarget }) => setText(currentTarget.value)}
            autocapitalize="off"
            spellcheck={false}
          />
        </label>
        <p class="buttons">
          <button class="primary" disabled={isSent}>
            {words.save}
          </button>
        </p>
      </form>
      {problem &&
        (problem === 'exists' ? (
          <Notice failure={{ kind: 'conflict', message: '' }} sentence={words.exists} />
        ) : (
          <Notice failure={problem} sentence={problem.kind === 'unavailable' ? all.notDone : undefined} />
        ))}
    </Panel>
  );
}
