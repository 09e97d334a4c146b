import { useState } from 'preact/hooks';
import type { ChosenRecord as ShownRecord, Failure } from '../../src/api';
import { useWords } from '../context';
import { bytesText, timeText } from '../format';
import { ChangeNotice } from '../parts/actions';
import { type Edit, Editor, useEdit } from '../parts/editor';
import { Loaded, Panel } from '../parts/panel';
import { Value } from '../parts/table';
import { linkTo } from '../place';
import { call, useLive } from '../server';
import type { ChosenRowProps } from './chosen-row';

/** Reasons of the refusals that a raw write avoids. */
const RAW_REASONS: readonly unknown[] = ['needs-raw', 'shape-mismatch'];

/** Shows one record of a collection, and lets the visitor edit it. */
export function ChosenRecord({
  collection,
  name: key,
  closed,
  writes,
  written,
}: ChosenRowProps & { collection: string }) {
  const { collections: words, rules, store, close } = useWords();
  const live = useLive('record', { collection, key }, { version: writes });
  const [edit, setEdit] = useEdit({
    href: linkTo('collections', { name: collection, record: key }),
    label: `${collection} ${key}`,
  });
  const [problem, setProblem] = useState<Failure>();
  const [isRaw, setRaw] = useState(false);
  const switchTo = (next: Edit | undefined): void => {
    setProblem(undefined);
    setRaw(false);
    setEdit(next);
  };
  const save = async ({ version, text }: Edit): Promise<void> => {
    const answer = await call('saveRecord', { collection, key, version, text, raw: isRaw });
    if ('failure' in answer) setProblem(answer.failure);
    else if (answer.result.done) switchTo(undefined);
    else setProblem({ kind: 'conflict', message: '' });
    written();
  };
  const sentences: Readonly<Record<string, string>> = {
    conflict: words.changed,
    'already-exists': words.duplicate,
    ...rules.refusals,
  };
  const buttonOf = ({ draft, version }: ShownRecord) =>
    draft === undefined ? (
      <p class="hint">{words.tooLarge}</p>
    ) : (
      <p class="buttons">
        <button onClick={() => switchTo({ text: draft, original: draft, escaped: false, version })}>
          {store.edit}
        </button>
      </p>
    );
  return (
    <Panel name="value chosen-record" title={words.record} chosen={key} aside={<a href={closed}>{close}</a>}>
      <Loaded live={live}>
        {({ record }) =>
          record === undefined ? (
            <p class="empty">{words.noSuchRecord}</p>
          ) : (
            <>
              <Facts record={record} />
              {record.version !== edit?.version && <Value of={record.value} />}
              {edit === undefined && buttonOf(record)}
            </>
          )
        }
      </Loaded>
      {edit && (
        <Editor
          edit={edit}
          hint={words.editHint}
          typed={setEdit}
          save={() => save(edit)}
          cancel={() => switchTo(undefined)}
        />
      )}
      {problem && (
        <div>
          <ChangeNotice failure={problem} sentence={sentences[problem.reason ?? ''] ?? sentences[problem.kind]} />
          {(isRaw || RAW_REASONS.includes(problem.reason)) && (
            <label class="raw">
              <input type="checkbox" checked={isRaw} onChange={({ currentTarget }) => setRaw(currentTarget.checked)} />
              {rules.raw}
            </label>
          )}
        </div>
      )}
    </Panel>
  );
}

function Facts({ record: { value, writtenMs, expiresAtMs, version } }: { record: ShownRecord }) {
  const words = useWords().store;
  const facts = [
    [words.size, bytesText(value.bytes)],
    [words.written, timeText(writtenMs)],
    [words.expires, expiresAtMs === undefined ? words.never : timeText(expiresAtMs)],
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
