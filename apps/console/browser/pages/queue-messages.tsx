import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { type DeadGroup, type DeadLetterChoice, type Message, MESSAGE_STATES, type MessageState } from '../../src/api';
import { useWords } from '../context';
import { timeText } from '../format';
import { Action, type Change, Confirmed, useChange } from '../parts/actions';
import { Choices } from '../parts/browse';
import { Examples } from '../parts/examples';
import { CountPager, skipIn } from '../parts/pager';
import { Loaded, Panel } from '../parts/panel';
import { Value } from '../parts/table';
import { linkTo, type Place } from '../place';
import { call, useLive } from '../server';
import { EVERY_MS, type QueueProps } from './queue-forms';

/** Value of the parameter `letters` that lists all dead letters. Any other value is the id of an error. Without it, they are grouped. */
const ALL = 'all';

interface ListProps extends Omit<QueueProps, 'written'> {
  readonly query: Place['query'];
  /** Shows a failure at the top of the panel, because the message itself may have left the list. */
  readonly change: Change;
}

export function Messages({ queue, query, writes, written }: QueueProps & Pick<ListProps, 'query'>): JSX.Element {
  const all = useWords();
  const words = all.queues;
  const state = MESSAGE_STATES.find((each) => each === query['state']) ?? 'waiting';
  const [id, setId] = useState('');
  const [change, notice] = useChange(written);
  const list = { queue, query, writes, change };
  const find = (event: Event): void => {
    event.preventDefault();
    setId(new FormData(event.currentTarget as HTMLFormElement).get('id') as string);
  };
  return (
    <Panel name="messages" title={words.messages} chosen={queue} aside={<a href={linkTo('queues')}>{all.close}</a>}>
      <code class="subject">{queue}</code>
      <details class="folded-form">
        <summary>{words.byId}</summary>
        <form onSubmit={find}>
          <label>
            {words.id}
            <input name="id" autocapitalize="off" spellcheck={false} />
          </label>
          <p class="buttons">
            <button class="primary">{words.find}</button>
          </p>
        </form>
      </details>
      {id !== '' && <ById key={id} {...list} id={id} />}
      <Choices page="queues" query={{ queue, state }} name="state" choices={words.states} />
      {notice}
      {state === 'dead' && query['letters'] === undefined ? (
        <DeadGroups {...list} />
      ) : (
        <InState {...list} state={state} />
      )}
    </Panel>
  );
}

function InState({ queue, query, state, writes, change }: ListProps & { readonly state: MessageState }): JSX.Element {
  const words = useWords().queues;
  const error = state === 'dead' && query['letters'] !== ALL ? query['letters'] : undefined;
  const live = useLive(
    'messages',
    { queue, state, error, skip: skipIn(query) },
    { everyMs: EVERY_MS, version: writes },
  );
  return (
    <Loaded live={live}>
      {(listed) => (
        <>
          {state === 'dead' && (
            <p class="buttons">
              <a href={linkTo('queues', { queue, state })}>{words.allErrors}</a>
            </p>
          )}
          {listed.count === 0 && <p class="empty">{error === undefined ? words.noMessages : words.noneWithError}</p>}
          {listed.rows.map((message) => (
            <div key={`${message.id} ${message.enqueuedAtMs}`} class="record">
              <Details {...{ queue, message, change }} />
            </div>
          ))}
          <CountPager page="queues" query={query} of={listed} />
        </>
      )}
    </Loaded>
  );
}

function DeadGroups({ queue, query, writes, change }: ListProps): JSX.Element {
  const words = useWords().queues;
  const live = useLive('deadGroups', { queue, skip: skipIn(query) }, { everyMs: 5_000, version: writes });
  const handle = (action: 'retry' | 'purge') => (): Promise<boolean> => change(call('deadLetters', { queue, action }));
  return (
    <Loaded live={live}>
      {(groups) => (
        <>
          {groups.letterCount === 0 && <p class="empty">{words.noMessages}</p>}
          {groups.more && <p class="hint">{words.groupedOnly(groups.letterCount)}</p>}
          {groups.letterCount > 1 && (
            <p class="buttons">
              <Confirmed label={words.retryAll} confirmation={words.reallyRetryAll} action={handle('retry')} />
              <Confirmed label={words.deleteAll} confirmation={words.reallyDeleteAll} action={handle('purge')} />
              <a href={linkTo('queues', { queue, state: 'dead', letters: ALL })}>{words.listAll}</a>
            </p>
          )}
          {groups.rows.map((group) => (
            <Letters key={group.error} {...{ queue, group, change }} />
          ))}
          <CountPager page="queues" query={query} of={groups} />
        </>
      )}
    </Loaded>
  );
}

/** Shows the dead letters with one error. */
function Letters({
  queue,
  group,
  change,
}: Pick<ListProps, 'queue' | 'change'> & { readonly group: DeadGroup }): JSX.Element {
  const words = useWords().queues;
  const { name, count, error, untilMs } = group;
  const choice: DeadLetterChoice = { error, untilMs };
  const handle = (action: 'retry' | 'purge') => (): Promise<boolean> =>
    change(call('deadLetters', { queue, action, ...choice }));
  return (
    <div class="letters">
      <b class="tag silent">{words.withError(count)}</b>
      <pre class="error" tabIndex={0}>
        {name}
      </pre>
      {count > 1 && (
        <p class="buttons">
          <Confirmed label={words.retryGroup} confirmation={words.reallyRetryGroup(count)} action={handle('retry')} />
          <Confirmed label={words.deleteGroup} confirmation={words.reallyDeleteGroup(count)} action={handle('purge')} />
          <a href={linkTo('queues', { queue, state: 'dead', letters: error })}>{words.listGroup}</a>
        </p>
      )}
      <Examples of={group}>
        {(message) => (
          <div key={`${message.id} ${message.enqueuedAtMs}`} class="record">
            <Details
              {...{ queue, change }}
              message={message.error === name ? { ...message, error: undefined } : message}
            />
          </div>
        )}
      </Examples>
    </div>
  );
}

function ById({ queue, id, writes, change }: ListProps & { readonly id: string }): JSX.Element {
  const words = useWords().queues;
  return (
    <Loaded live={useLive('message', { queue, id }, { everyMs: EVERY_MS, version: writes })}>
      {({ message, result }) => (
        <div class="record found">
          <p class="hint">{message ? words.states[message.state] : result ? words.result : words.noSuchId}</p>
          {message && <Details {...{ queue, message, change }} />}
          {result && <Value of={result} />}
        </div>
      )}
    </Loaded>
  );
}

function Details({
  queue,
  message,
  change,
}: Pick<ListProps, 'queue' | 'change'> & { readonly message: Message }): JSX.Element {
  const all = useWords();
  const words = all.queues;
  const { id, state, group, limitKey, priority, data, attempts, enqueuedAtMs, dueAtMs, error } = message;
  const handle = (action: 'retry' | 'purge'): Promise<boolean> =>
    change(call('deadLetters', { queue, action, id, failedAtMs: dueAtMs }));
  const facts = [
    words.enqueued(timeText(enqueuedAtMs)),
    state === 'delayed' && words.due(timeText(dueAtMs)),
    state === 'dead' && words.failed(timeText(dueAtMs)),
    attempts > 0 && all.job.attempts(attempts),
    group !== undefined && words.group(group),
    limitKey !== undefined && words.limitKey(limitKey),
    priority !== undefined && words.priority(priority),
  ];
  return (
    <>
      <code class="line">{id}</code>
      <p class="hint">{facts.filter(Boolean).join(' · ')}</p>
      <Value of={data} />
      {error !== undefined && (
        <pre class="error" tabIndex={0}>
          {error}
        </pre>
      )}
      {(state === 'waiting' || state === 'delayed') && (
        <p class="buttons">
          <Confirmed
            label={words.delete}
            confirmation={words.reallyDelete}
            action={() => change(call('cancelMessage', { queue, id }))}
          />
        </p>
      )}
      {state === 'dead' && (
        <p class="buttons">
          <Action label={words.retry} action={() => handle('retry')} />
          <Confirmed label={words.delete} confirmation={words.reallyDelete} action={() => handle('purge')} />
        </p>
      )}
    </>
  );
}
