import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { NewMessage, QueueLimits, QueueSettings } from '../../src/api';
import { useWords } from '../context';
import { Action, useChange, useOneAtATime } from '../parts/actions';
import { useDraft } from '../parts/drafts';
import { Loaded, Panel } from '../parts/panel';
import { linkTo } from '../place';
import { call, useLive } from '../server';

export const EVERY_MS = 2_000;

export interface QueueProps {
  readonly queue: string;
  /** Number whose change reads the queue again at once. */
  readonly writes: number;
  readonly written: () => void;
}

/** Texts of a form by the names of its fields. */
type Texts = Readonly<Record<string, string | undefined>>;

/** Returns the attributes that tie an input to a field of its form. */
type Bind = (name: string) => {
  name: string;
  value: string;
  readOnly: boolean;
  onInput: (event: { currentTarget: { value: string } }) => void;
};

/** Panel that pauses and configures a queue, and adds messages to it. */
export function QueueControls({ queue, writes, written }: QueueProps): JSX.Element {
  const words = useWords().queues;
  const [change, notice] = useChange(written);
  return (
    <Panel name="queue-controls" title={words.controls}>
      <Loaded live={useLive('queueSettings', { queue }, { everyMs: EVERY_MS, version: writes })}>
        {({ paused, ...settings }) => (
          <>
            <p class="buttons">
              <Action
                label={paused ? words.resume : words.pause}
                action={() => change(call('pauseQueue', { queue, paused: !paused }))}
              />
            </p>
            <Form
              queue={queue}
              name="limits"
              label={words.save}
              stored={textsOf(settings)}
              submit={(texts) => change(call('configureQueue', { queue, ...settingsOf(texts) }))}
            >
              {(bind) => (
                <>
                  <LimitFields bind={bind} name="" legend={words.wholeQueue} />
                  <LimitFields bind={bind} name="key-" legend={words.eachKey} />
                  <NumberField bind={bind} name="ttl" label={words.deadLetterTtl} />
                </>
              )}
            </Form>
          </>
        )}
      </Loaded>
      <Form
        queue={queue}
        name="newMessage"
        label={words.enqueue}
        stored={{}}
        submit={(texts) => change(call('enqueue', messageOf(queue, texts)))}
      >
        {(bind) => <MessageFields bind={bind} />}
      </Form>
      {notice}
    </Panel>
  );
}

interface FormProps {
  readonly queue: string;
  readonly name: 'limits' | 'newMessage';
  readonly label: string;
  /** Texts of the fields in which the visitor has typed nothing. */
  readonly stored: Texts;
  /** Sends the form, and reports whether it was saved. */
  readonly submit: (texts: Texts) => Promise<boolean>;
  readonly children: (bind: Bind) => ComponentChildren;
}

/** Form that is folded until the visitor needs it. Its typed fields are a draft with a `requestId` until they are saved. */
function Form({ queue, name, label, stored, submit, children }: FormProps): JSX.Element {
  const words = useWords();
  const title = words.queues[name];
  const [draft, keep] = useDraft<Texts>({ href: linkTo('queues', { queue }), form: name, label: `${queue}: ${title}` });
  const [isOpen, setOpen] = useState(draft !== undefined);
  const [isSent, start] = useOneAtATime();
  const texts = { ...stored, ...draft };
  const bind: Bind = (field) => ({
    name: field,
    value: texts[field] ?? '',
    readOnly: isSent,
    onInput: ({ currentTarget }) => keep({ requestId: crypto.randomUUID(), ...draft, [field]: currentTarget.value }),
  });
  const send = (event: Event): void => {
    event.preventDefault();
    start(async () => {
      if (await submit(texts)) keep(undefined);
    });
  };
  return (
    <details class="folded-form" open={isOpen} onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>{title}</summary>
      <form onSubmit={send}>
        {children(bind)}
        <p class="buttons">
          <button class="primary" disabled={isSent}>
            {label}
          </button>
          {draft && (
            <button type="button" onClick={() => keep(undefined)}>
              {words.discard}
            </button>
          )}
        </p>
      </form>
    </details>
  );
}

function MessageFields({ bind }: { bind: Bind }): JSX.Element {
  const words = useWords().queues.fields;
  return (
    <>
      <label>
        {words.json}
        <textarea {...bind('json')} required rows={3} spellcheck={false} />
      </label>
      {(['id', 'group', 'limitKey'] as const).map((name) => (
        <label key={name}>
          {words[name]}
          <input {...bind(name)} autocapitalize="off" spellcheck={false} />
        </label>
      ))}
      {(['priority', 'delayMs', 'resultTtlMs'] as const).map((name) => (
        <NumberField key={name} bind={bind} name={name} label={words[name]} />
      ))}
    </>
  );
}

function LimitFields({ bind, name, legend }: { bind: Bind; name: string; legend: string }): JSX.Element {
  const words = useWords().queues;
  return (
    <fieldset>
      <legend>{legend}</legend>
      <NumberField bind={bind} name={`${name}concurrency`} label={words.concurrency} />
      <NumberField bind={bind} name={`${name}max`} label={words.rateMax} />
      <NumberField bind={bind} name={`${name}perMs`} label={words.ratePeriod} />
    </fieldset>
  );
}

function NumberField({ bind, name, label }: { bind: Bind; name: string; label: string }): JSX.Element {
  return (
    <label>
      {label}
      <input {...bind(name)} type="number" />
    </label>
  );
}

function messageOf(
  queue: string,
  { json = '', requestId = '', id, group, limitKey, priority, delayMs, resultTtlMs }: Texts,
): NewMessage {
  return {
    queue,
    json,
    requestId,
    id: id || undefined,
    group: group || undefined,
    limitKey: limitKey || undefined,
    priority: numberIn(priority),
    delayMs: numberIn(delayMs),
    resultTtlMs: numberIn(resultTtlMs),
  };
}

function textsOf(settings: QueueSettings): Texts {
  const limitTexts = (name: string, { concurrency, rate }: QueueLimits): Texts => ({
    [`${name}concurrency`]: concurrency?.toString(),
    [`${name}max`]: rate?.max.toString(),
    [`${name}perMs`]: String(rate?.perMs ?? 1_000),
  });
  return {
    ...limitTexts('', settings),
    ...limitTexts('key-', settings.perKey ?? {}),
    ttl: settings.deadLetterTtlMs?.toString(),
  };
}

function settingsOf(texts: Texts): QueueSettings {
  const limitsOf = (name: string): QueueLimits => {
    const max = numberIn(texts[`${name}max`]);
    return {
      concurrency: numberIn(texts[`${name}concurrency`]),
      rate: max === undefined ? undefined : { max, perMs: numberIn(texts[`${name}perMs`]) ?? 0 },
    };
  };
  return { ...limitsOf(''), perKey: limitsOf('key-'), deadLetterTtlMs: numberIn(texts['ttl']) };
}

function numberIn(text: string | undefined): number | undefined {
  return text ? Number(text) : undefined;
}
