import { Fragment } from 'preact';
import { useState } from 'preact/hooks';
import {
  type Failure,
  type Message,
  MESSAGE_STATES,
  type MessageState,
  PAGE_ROWS,
  type QueueCounts,
  type RequestOf,
} from '../../src/api';
import { type PageProps, useWords } from '../context';
import { durationText, numberText, timeText } from '../format';
import { Choices } from '../parts/browse';
import { Confirmed } from '../parts/confirmed';
import { Examples } from '../parts/examples';
import { Loaded, Notice, Panel } from '../parts/panel';
import { type Column, Table, Value } from '../parts/table';
import { linkTo, type Place } from '../place';
import { call, useLive } from '../server';
import { EVERY_MS, Form, QueueControls, type QueueProps, useChange } from './queue-forms';

export function Queues({ query }: PageProps) {
  const words = useWords().queues;
  const [writes, setWrites] = useState(0);
  const written = (): void => setWrites((old) => old + 1);
  const { queue } = query;
  const countOf = (state: MessageState): Column<QueueCounts> => [
    words.states[state],
    ({ name, capped, [state]: count }) =>
      count === 0 && !capped ? (
        <span class="faint">0</span>
      ) : (
        <a class={`line ${state}`} href={linkTo('queues', { queue: name, state })}>
          {capped && '≥\u00a0'}
          {numberText(count)}
        </a>
      ),
    state === 'waiting' || state === 'dead' ? 'number' : 'number wide',
  ];
  return (
    <div class="grid halves">
      <div>
        <Panel name="queue-list" title={words.list}>
          <Loaded live={useLive('queues', {}, { everyMs: EVERY_MS, version: writes })}>
            {(queues) => (
              <Table
                rows={queues}
                nameOf={({ name }) => name}
                chosen={queue}
                empty={words.none}
                columns={[
                  [
                    words.queue,
                    ({ name, paused }) => (
                      <>
                        <QueueLink name={name} />
                        {paused && <span class="faint">{words.paused}</span>}
                      </>
                    ),
                    'fill',
                  ],
                  ...MESSAGE_STATES.map(countOf),
                  [words.lag, ({ lagMs }) => (lagMs > 0 ? durationText(lagMs) : '–'), 'number wide'],
                ]}
              />
            )}
          </Loaded>
        </Panel>
        <Schedules {...{ writes, written }} />
      </div>
      <div>
        {queue !== undefined && (
          <Fragment key={queue}>
            <QueueControls {...{ queue, writes, written }} />
            <Messages {...{ queue, query, writes, written }} />
          </Fragment>
        )}
      </div>
    </div>
  );
}

function QueueLink({ name }: { name: string }) {
  return (
    <a class="line" href={linkTo('queues', { queue: name })}>
      <code>{name}</code>
    </a>
  );
}

function Schedules({ writes, written }: Omit<QueueProps, 'queue'>) {
  const [change, notice] = useChange(written);
  const words = useWords().queues;
  return (
    <Panel name="schedules" title={words.schedules}>
      {notice}
      <Loaded live={useLive('schedules', {}, { everyMs: EVERY_MS, version: writes })}>
        {(schedules) => (
          <Table
            rows={schedules}
            nameOf={({ name }) => name}
            empty={words.noSchedules}
            columns={[
              [
                words.name,
                ({ name }) => (
                  <>
                    <code class="line">{name}</code>
                    <p class="buttons">
                      <Confirmed
                        label={words.trigger}
                        confirmation={words.reallyTrigger}
                        action={() => change(call('scheduleAction', { name, action: 'trigger' }))}
                      />
                      <Confirmed
                        label={words.unschedule}
                        confirmation={words.reallyUnschedule}
                        action={() => change(call('scheduleAction', { name, action: 'unschedule' }))}
                      />
                    </p>
                  </>
                ),
                'half',
              ],
              [
                words.times,
                ({ cron, timeZone }) => (
                  <>
                    <code class="line">{cron}</code>
                    <span class="faint">{timeZone}</span>
                  </>
                ),
                'wide',
              ],
              [words.queue, ({ queue }) => <QueueLink name={queue} />, 'half'],
              [words.next, ({ nextAtMs }) => (nextAtMs === undefined ? '–' : timeText(nextAtMs)), 'number'],
            ]}
          />
        )}
      </Loaded>
    </Panel>
  );
}

function Messages({ queue, query, writes, written }: QueueProps & { readonly query: Place['query'] }) {
  const all = useWords();
  const words = all.queues;
  const state = MESSAGE_STATES.find((each) => each === query['state']) ?? 'waiting';
  const [id, setId] = useState<string>();
  return (
    <Panel name="messages" title={words.messages} chosen={queue} aside={<a href={linkTo('queues')}>{all.close}</a>}>
      <code class="subject">{queue}</code>
      <Form title={words.byId} label={words.find} submit={({ text }) => setId(text('id'))}>
        <label>
          {words.id}
          <input name="id" autocapitalize="off" spellcheck={false} />
        </label>
      </Form>
      {id !== undefined && <ById key={id} {...{ queue, id, writes, written }} />}
      <Choices page="queues" query={query} name="state" choices={words.states} />
      {state === 'dead' ? (
        <DeadLetters {...{ queue, writes, written }} />
      ) : (
        <InState {...{ queue, state, writes, written }} />
      )}
    </Panel>
  );
}

function InState({ queue, state, writes, written }: QueueProps & { readonly state: MessageState }) {
  const words = useWords().queues;
  return (
    <Loaded live={useLive('messages', { queue, state }, { everyMs: EVERY_MS, version: writes })}>
      {(messages) => (
        <>
          {messages.length === 0 && <p class="empty">{words.noMessages}</p>}
          {messages.length === PAGE_ROWS && <p class="hint">{words.firstOnly(PAGE_ROWS)}</p>}
          {messages.map((message) => (
            <div key={`${message.id} ${message.enqueuedAtMs}`} class="record">
              <Details {...{ queue, message, written }} />
            </div>
          ))}
        </>
      )}
    </Loaded>
  );
}

function DeadLetters({ queue, writes, written }: QueueProps) {
  const words = useWords().queues;
  const [failure, setFailure] = useState<Failure>();
  const act = async (action: RequestOf<'deadLetters'>['action'], id?: string): Promise<void> => {
    const answer = await call('deadLetters', { queue, action, id });
    setFailure('failure' in answer ? answer.failure : undefined);
    written();
  };
  const letter = (message: Message, sharedError: string | undefined) => (
    <div key={`${message.id} ${message.enqueuedAtMs}`} class="record">
      <Details
        {...{ queue, written }}
        message={message.error === sharedError ? { ...message, error: undefined } : message}
      />
      <p class="buttons">
        <button onClick={() => void act('retry', message.id)}>{words.retry}</button>
        <Confirmed label={words.delete} confirmation={words.reallyDelete} action={() => act('purge', message.id)} />
      </p>
    </div>
  );
  return (
    <>
      {failure && (
        <Notice failure={failure} sentence={failure.kind === 'unavailable' ? words.interrupted : undefined} />
      )}
      <Loaded live={useLive('deadGroups', { queue }, { everyMs: 5_000, version: writes })}>
        {({ groups, count, more }) => (
          <>
            {count === 0 && <p class="empty">{words.noMessages}</p>}
            {more && <p class="hint">{words.firstOnly(count)}</p>}
            {groups.length === PAGE_ROWS && <p class="hint">{words.commonestOnly(PAGE_ROWS)}</p>}
            {count > 1 && (
              <p class="buttons">
                <Confirmed label={words.retryAll} confirmation={words.reallyRetryAll} action={() => act('retry')} />
                <Confirmed label={words.deleteAll} confirmation={words.reallyDeleteAll} action={() => act('purge')} />
              </p>
            )}
            {groups.map((group) => (
              <div key={group.name} class="letters">
                <b class="tag silent">{words.withError(group.count)}</b>
                <pre class="error" tabIndex={0}>
                  {group.examples[0].error}
                </pre>
                <Examples of={group}>{(message) => letter(message, group.examples[0].error)}</Examples>
              </div>
            ))}
          </>
        )}
      </Loaded>
    </>
  );
}

function ById({ queue, id, writes, written }: QueueProps & { readonly id: string }) {
  const words = useWords().queues;
  return (
    <Loaded live={useLive('message', { queue, id }, { everyMs: EVERY_MS, version: writes })}>
      {({ message, result }) => (
        <div class="record found">
          <p class="hint">{message ? words.states[message.state] : result ? words.result : words.noSuchId}</p>
          {message && <Details {...{ queue, message, written }} />}
          {result && <Value of={result} />}
        </div>
      )}
    </Loaded>
  );
}

function Details({ queue, message, written }: Omit<QueueProps, 'writes'> & { readonly message: Message }) {
  const [change, notice] = useChange(written);
  const all = useWords();
  const words = all.queues;
  const { id, state, group, limitKey, priority, data, attempts, enqueuedAtMs, dueAtMs, error } = message;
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
      {notice}
    </>
  );
}
