import { Fragment } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { MESSAGE_STATES, type MessageState, type QueueCounts } from '../../src/api';
import { type PageProps, useWords } from '../context';
import { durationText, numberText, timeText } from '../format';
import { Confirmed, useChange } from '../parts/actions';
import { Loaded, Panel } from '../parts/panel';
import { type Column, Table } from '../parts/table';
import { linkTo } from '../place';
import { call, useLive } from '../server';
import { EVERY_MS, QueueControls, type QueueProps } from './queue-forms';
import { Messages } from './queue-messages';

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
    'number',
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
  /** Ids of the actions whose answers were lost. The next press sends the same id, so it cannot start a second run. */
  const unanswered = useRef(new Map<string, string>()).current;
  const act = async (name: string, action: 'trigger' | 'unschedule') => {
    const subject = `${action} ${name}`;
    const requestId = unanswered.get(subject) ?? crypto.randomUUID();
    unanswered.set(subject, requestId);
    const answer = await call('scheduleAction', { name, action, requestId });
    if ('result' in answer || answer.failure.kind !== 'no-console') unanswered.delete(subject);
    return answer;
  };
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
                        action={() => change(act(name, 'trigger'))}
                      />
                      <Confirmed
                        label={words.unschedule}
                        confirmation={words.reallyUnschedule}
                        action={() => change(act(name, 'unschedule'))}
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
