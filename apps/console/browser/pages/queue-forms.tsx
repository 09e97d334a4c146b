import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { Failure, QueueLimits, QueueSettings } from '../../src/api';
import { useWords } from '../context';
import { Loaded, Notice, Panel } from '../parts/panel';
import { call, useLive } from '../server';

export const EVERY_MS = 2_000;

export interface QueueProps {
  readonly queue: string;
  /** Number whose change reads the queue again at once. */
  readonly writes: number;
  readonly written: () => void;
}

type Answer = { readonly failure: Failure } | { readonly result: unknown };

/** Values of a form by the names of its fields. An empty field is undefined. */
interface Fields {
  readonly text: (name: string) => string | undefined;
  readonly number: (name: string) => number | undefined;
}

/** Returns a function that awaits a change, and the notice about the last one if it has failed. */
export function useChange(written: () => void): [(sent: Promise<Answer>) => Promise<void>, ComponentChildren] {
  const [failure, setFailure] = useState<Failure>();
  const change = async (sent: Promise<Answer>): Promise<void> => {
    const answer = await sent;
    setFailure('failure' in answer ? answer.failure : undefined);
    written();
  };
  return [change, failure && <Notice failure={failure} />];
}

/** Panel that pauses and configures a queue, and adds messages to it. */
export function QueueControls({ queue, writes, written }: QueueProps) {
  const words = useWords().queues;
  const [change, notice] = useChange(written);
  return (
    <Panel name="queue-controls" title={words.controls}>
      <Loaded live={useLive('queueSettings', { queue }, { everyMs: EVERY_MS, version: writes })}>
        {({ paused, ...settings }) => (
          <>
            <p class="buttons">
              <button onClick={() => void change(call('pauseQueue', { queue, paused: !paused }))}>
                {paused ? words.resume : words.pause}
              </button>
            </p>
            <Form
              title={words.limits}
              label={words.save}
              submit={(fields) => change(call('configureQueue', { queue, ...settingsOf(fields) }))}
            >
              <LimitFields name="" legend={words.wholeQueue} limits={settings} />
              <LimitFields name="key-" legend={words.eachKey} limits={settings.perKey ?? {}} />
              <NumberField name="ttl" label={words.deadLetterTtl} value={settings.deadLetterTtlMs} />
            </Form>
          </>
        )}
      </Loaded>
      <Form
        title={words.newMessage}
        label={words.enqueue}
        submit={({ text, number }) =>
          change(
            call('enqueue', {
              queue,
              json: text('json') ?? '',
              id: text('id'),
              group: text('group'),
              limitKey: text('limitKey'),
              priority: number('priority'),
              delayMs: number('delayMs'),
              resultTtlMs: number('resultTtlMs'),
            }),
          )
        }
      >
        <label>
          {words.fields.json}
          <textarea name="json" required rows={3} spellcheck={false} />
        </label>
        {(['id', 'group', 'limitKey'] as const).map((name) => (
          <label key={name}>
            {words.fields[name]}
            <input name={name} autocapitalize="off" spellcheck={false} />
          </label>
        ))}
        {(['priority', 'delayMs', 'resultTtlMs'] as const).map((name) => (
          <NumberField key={name} name={name} label={words.fields[name]} />
        ))}
      </Form>
      {notice}
    </Panel>
  );
}

interface FormProps {
  readonly title: string;
  readonly label: string;
  readonly submit: (fields: Fields) => Promise<void> | void;
  readonly children: ComponentChildren;
}

/** Form that is folded until the visitor needs it. */
export function Form({ title, label, submit, children }: FormProps) {
  const [isSent, setSent] = useState(false);
  const send = async (event: Event): Promise<void> => {
    event.preventDefault();
    const data = new FormData(event.currentTarget as HTMLFormElement);
    const text: Fields['text'] = (name) => (data.get(name) as string | null) || undefined;
    setSent(true);
    await submit({ text, number: (name) => (text(name) === undefined ? undefined : Number(text(name))) });
    setSent(false);
  };
  return (
    <details class="folded-form">
      <summary>{title}</summary>
      <form onSubmit={(event) => void send(event)}>
        {children}
        <p class="buttons">
          <button class="primary" disabled={isSent}>
            {label}
          </button>
        </p>
      </form>
    </details>
  );
}

function LimitFields({ name, legend, limits }: { name: string; legend: string; limits: QueueLimits }) {
  const words = useWords().queues;
  return (
    <fieldset>
      <legend>{legend}</legend>
      <NumberField name={`${name}concurrency`} label={words.concurrency} value={limits.concurrency} />
      <NumberField name={`${name}max`} label={words.rateMax} value={limits.rate?.max} />
      <NumberField name={`${name}perMs`} label={words.ratePeriod} value={limits.rate?.perMs ?? 1_000} />
    </fieldset>
  );
}

function NumberField({ name, label, value }: { name: string; label: string; value?: number | undefined }) {
  return (
    <label>
      {label}
      <input key={value} name={name} type="number" defaultValue={String(value ?? '')} />
    </label>
  );
}

function settingsOf({ number }: Fields): QueueSettings {
  const limitsOf = (name: string): QueueLimits => {
    const max = number(`${name}max`);
    return {
      concurrency: number(`${name}concurrency`),
      rate: max === undefined ? undefined : { max, perMs: number(`${name}perMs`) ?? 0 },
    };
  };
  return { ...limitsOf(''), perKey: limitsOf('key-'), deadLetterTtlMs: number('ttl') };
}
