import { jsonOfValue } from '@synod/queues';
import { parseTime } from '@synod/records';
import { Command, InvalidArgumentError, Option } from 'commander';
import { confirm } from '../confirmation';
import { SynodError } from '@synod/runtime';
import {
  JsonText,
  type MessageOptions,
  type MessageState,
  type QueueCounts,
  type Schedule,
  type StoredMessage,
} from '@synod/sdk';
import { UsageError } from '@synod/service-kit';
import { escapeBytes, table } from '../format';
import { type EndpointOptions, withClient, withNamespace } from '../session';
import { parseDuration } from '../units';
import { addSettingsCommands, countOf } from './queue-settings';

interface PrintOptions extends EndpointOptions {
  readonly json?: boolean;
}

interface ListOptions extends PrintOptions {
  readonly exact?: boolean;
  readonly prometheus?: boolean;
}

interface ChoiceOptions extends PrintOptions {
  readonly state?: MessageState;
  readonly id?: string;
  readonly limit?: number;
  readonly all?: boolean;
  readonly results?: boolean;
}

const STATES = ['waiting', 'delayed', 'running', 'dead'] as const;
/** Number of characters of data and of an error that a table shows. */
const CELL_LENGTH_MAX = 60;
const HELP = `
Examples:
  synod queue list
  synod queue enqueue mail '{"to":"ada"}' --id welcome-ada
  synod queue peek mail --state dead
  synod queue retry mail
  synod queue purge mail --state dead --yes
  synod queue configure mail --concurrency 20 --rate 100/1s
  synod queue trigger nightly`;
const LIST_HELP = `
Columns:
  waiting  due, or held up by another message of its group
  delayed  not due yet, also between two attempts
  running  taken by a worker
  dead     failed for good
  lag      time for which the oldest waiting message has been due

A + marks a lower bound; --exact then reads the messages.

--prometheus prints the gauges that the storage nodes serve too: synod_queue_messages, synod_queue_lag_seconds,
synod_queue_paused and synod_queue_capped, which marks lower bounds.`;

export function queueCommand(): Command {
  const queue = new Command('queue')
    .description('Look at queues and schedules, limit or pause queues, and add, retry or delete messages.')
    .addHelpText('after', HELP);
  const onQueue = (name: string, description: string): Command =>
    withNamespace(queue.command(name))
      .description(description)
      .argument('<queue>')
      .option('--id <id>', 'only the messages with this id');
  const state = (states: readonly string[]): Option =>
    new Option('--state <state>', 'only the messages in this state').choices(states);
  withNamespace(queue.command('list'))
    .description('Print the number of messages of each queue, or of the named queues.')
    .argument('[queues...]')
    .option('--exact', 'read the messages of a queue whose counts would be lower bounds')
    .option('--json', 'one JSON object for each queue')
    .addOption(new Option('--prometheus', "as metrics in Prometheus's text format").conflicts('json'))
    .addHelpText('after', LIST_HELP)
    .action(list);
  onQueue('peek', 'Print the first messages of a queue, without taking them.')
    .addOption(state(STATES))
    .option('--limit <count>', 'maximum number of messages (default: 20)', countOf)
    .option('--json', 'one JSON object for each message, with its whole data and error')
    .action(peek);
  onQueue('retry', 'Enqueue the dead letters of a queue again.').action(retry);
  onQueue('purge', 'Delete messages, and free their ids. Running messages stay. Without --id, asks first.')
    .addOption(state(STATES.filter((each) => each !== 'running')))
    .addOption(new Option('--all', 'waiting, delayed and dead messages').conflicts(['state', 'id']))
    .addOption(new Option('--results', 'only the kept results of finished messages').conflicts(['state', 'id', 'all']))
    .option('--yes', 'do not ask')
    .action(purge);
  const onMessage = (name: string, description: string): Command =>
    withNamespace(queue.command(name)).description(description).argument('<queue>').argument('<id>');
  onMessage('get', 'Print the latest message with an id.')
    .option('--json', 'as a JSON object, with its whole data and error')
    .action(get);
  onMessage('cancel', 'Delete a waiting or delayed message, and free its id.').action(cancel);
  withNamespace(queue.command('enqueue'))
    .description('Add a message, or replace one, and print its id.')
    .argument('<queue>')
    .argument('<data>', 'JSON, with tags as in a record', jsonOf)
    .option('--id <id>', 'id against duplicates')
    .option('--replace', 'take the place of a waiting or delayed message with this id')
    .option('--group <group>', 'group whose messages run one at a time')
    .option('--run-at <time>', 'earliest start, such as 2030-01-31T08:00:00Z', dateOf)
    .option('--attempts-max <count>', "number of attempts (default: the worker's)", countOf)
    .option('--backoff-ms <ms>', "pause before the second attempt (default: the worker's)", countOf)
    .option('--priority <number>', 'the lowest number starts first (default: 0)', priorityOf)
    .option('--limit-key <key>', "key for the queue's limits on each key, such as a tenant")
    .option('--result-ttl <duration>', "time for which the handler's result is kept, such as 1h", parseDuration)
    .action(enqueue);
  onMessage('result', 'Wait until a message is done, and print its result as JSON.')
    .option('--wait <duration>', 'longest wait (default: no limit)', parseDuration)
    .action(result);
  addSettingsCommands(queue);
  withNamespace(queue.command('schedules'))
    .description('Print the schedules with their next due times.')
    .option('--json', 'one JSON object for each schedule')
    .action(schedules);
  const onSchedule = (name: string, description: string): Command =>
    withNamespace(queue.command(name)).description(description).argument('<schedule>');
  onSchedule('trigger', 'Enqueue a run of a schedule now, and print its id.').action(trigger);
  onSchedule('unschedule', 'Remove a schedule, until a process declares it again.').action(unschedule);
  return queue;
}

async function list(names: readonly string[], options: ListOptions): Promise<void> {
  const counting = options.exact === true ? { countMax: Infinity } : {};
  const all = await withClient(options, ({ queues }) =>
    names.length === 0 ? queues.list(counting) : Promise.all(names.map((name) => queues.counts(name, counting))),
  );
  if (options.prometheus === true) {
    // The format has no escape for control characters, so it is written as data.
    process.stdout.write(Buffer.from(metricsText(all)));
    return;
  }
  print(all, options, 'There are no queues.', ['queue', ...STATES, 'lag'], (counts) => [
    text(counts.name),
    ...STATES.map((state) => `${counts[state]}${counts.capped ? '+' : ''}`),
    `${(counts.lagMs / 1_000).toFixed(1)} s${counts.paused ? ' (paused)' : ''}`,
  ]);
}

async function peek(name: string, options: ChoiceOptions): Promise<void> {
  const { state, id, limit } = options;
  printMessages(
    await withClient(options, ({ queues }) =>
      queues.peek(name, { limit, ...(state !== undefined && { state }), ...(id !== undefined && { id }) }),
    ),
    options,
  );
}

async function get(name: string, id: string, options: PrintOptions): Promise<void> {
  const message = await withClient(options, ({ queues }) => queues.get(name, id));
  if (message === undefined) throw new SynodError('not-found', `the queue has no message with the id ${id}`);
  printMessages([message], options);
}

async function cancel(name: string, id: string, options: EndpointOptions): Promise<void> {
  if (!(await withClient(options, ({ queues }) => queues.cancel(name, id))))
    throw new SynodError('not-found', `the queue has no waiting or delayed message with the id ${id}`);
  process.stdout.write('Cancelled the message.\n');
}

async function result(name: string, id: string, options: EndpointOptions & { readonly wait?: number }): Promise<void> {
  const value = await withClient(options, ({ queues }) =>
    queues.result(name, id, { timeoutMs: options.wait ?? Infinity }),
  );
  process.stdout.write(`${jsonOfValue(value)}\n`);
}

async function enqueue(
  name: string,
  data: JsonText,
  options: EndpointOptions & MessageOptions & { readonly resultTtl?: number },
): Promise<void> {
  const { id, replace, group, runAt, attemptsMax, backoffMs, priority, limitKey, resultTtl: resultTtlMs } = options;
  const given = { id, replace, group, runAt, attemptsMax, backoffMs, priority, limitKey, resultTtlMs };
  const enqueued = await withClient(options, ({ queues }) => queues.enqueue(name, data, given));
  if (enqueued.duplicate) throw new SynodError('already-exists', `the queue remembers the id ${id}; pass --replace`);
  process.stdout.write(`${text(enqueued.id)}\n`);
}

function printMessages(messages: readonly StoredMessage[], options: PrintOptions): void {
  const heading = ['id', 'state', 'attempts', 'since or until', 'group', 'data', 'error'];
  print(messages, options, 'There are no such messages.', heading, (message: StoredMessage) => [
    text(message.id),
    message.state,
    String(message.attempts),
    timeText(message.dueAtMs),
    text(message.group ?? ''),
    shortened(jsonOfValue(message.data ?? null)),
    shortened(message.error?.split('\n', 1)[0] ?? ''),
  ]);
}

async function retry(name: string, options: ChoiceOptions): Promise<void> {
  const { id } = options;
  const count = await withClient(options, ({ queues }) => queues.retry(name, id === undefined ? {} : { id }));
  if (count === 0 && id !== undefined)
    throw new SynodError('not-found', `the queue has no dead letter with the id ${id}`);
  process.stdout.write(`Enqueued ${count} ${count === 1 ? 'message' : 'messages'} again.\n`);
}

async function purge(name: string, options: ChoiceOptions & { readonly yes?: boolean }): Promise<void> {
  const { state, id, all, results } = options;
  if (state === undefined && id === undefined && all !== true && results !== true)
    throw new UsageError('choose the messages to delete with --state, --id or --all, or pass --results');
  if (id === undefined && options.yes !== true) {
    const what = results === true ? 'kept results' : `${state ?? 'waiting, delayed and dead'} messages`;
    await confirm(`Delete all ${what} of the queue ${text(name)}?`, 'nothing was deleted');
  }
  if (results === true) {
    const count = await withClient(options, ({ queues }) => queues.purgeResults(name));
    process.stdout.write(`Deleted ${count} ${count === 1 ? 'result' : 'results'}.\n`);
    return;
  }
  const count = await withClient(options, ({ queues }) =>
    queues.purge(name, { ...(state !== undefined && { state }), ...(id !== undefined && { id }) }),
  );
  if (count === 0 && id !== undefined)
    throw new SynodError('not-found', `the queue has no such message with the id ${id}, or it is running`);
  process.stdout.write(`Deleted ${count} ${count === 1 ? 'message' : 'messages'}.\n`);
}

async function schedules(options: PrintOptions): Promise<void> {
  const all = await withClient(options, ({ queues }) => queues.schedules());
  print(
    all,
    options,
    'There are no schedules.',
    ['schedule', 'cron', 'time zone', 'queue', 'next'],
    (each: Schedule) => [
      ...[each.name, each.cron, each.timeZone, each.queue].map(text),
      each.nextAtMs === undefined ? 'never' : timeText(each.nextAtMs),
    ],
  );
}

async function trigger(name: string, options: EndpointOptions): Promise<void> {
  process.stdout.write(`${text(await withClient(options, ({ queues }) => queues.trigger(name)))}\n`);
}

async function unschedule(name: string, options: EndpointOptions): Promise<void> {
  if (!(await withClient(options, ({ queues }) => queues.unschedule(name))))
    throw new SynodError('not-found', `there is no schedule ${JSON.stringify(name)}`);
  process.stdout.write('Removed the schedule.\n');
}

/** Returns gauges in Prometheus's text format. */
export function metricsText(all: readonly QueueCounts[]): string {
  const label = ({ name }: QueueCounts): string => `queue="${name.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"`;
  const gauge = (name: string, help: string, samples: (counts: QueueCounts) => string[]): string[] => [
    `# HELP ${name} ${help}`,
    `# TYPE ${name} gauge`,
    ...all.flatMap(samples).map((sample) => name + sample),
  ];
  const lines = [
    ...gauge('synod_queue_messages', 'Messages of a queue, by state.', (counts) =>
      STATES.map((state) => `{${label(counts)},state="${state}"} ${counts[state]}`),
    ),
    ...gauge('synod_queue_lag_seconds', 'Time for which the oldest waiting message has been due.', (counts) => [
      `{${label(counts)}} ${counts.lagMs / 1_000}`,
    ]),
    ...gauge('synod_queue_paused', 'Whether a queue is paused.', (counts) => [
      `{${label(counts)}} ${Number(counts.paused)}`,
    ]),
    ...gauge(
      'synod_queue_capped',
      'Whether counting stopped early, so that the numbers are lower bounds.',
      (counts) => [`{${label(counts)}} ${Number(counts.capped)}`],
    ),
  ];
  return `${lines.join('\n')}\n`;
}

function print<T>(
  items: readonly T[],
  { json }: PrintOptions,
  none: string,
  heading: readonly string[],
  cells: (item: T) => string[],
): void {
  if (json === true) for (const item of items) process.stdout.write(`${jsonOfValue(item)}\n`);
  else process.stdout.write(items.length === 0 ? `${none}\n` : table([heading, ...items.map(cells)]));
}

function text(given: string): string {
  return escapeBytes(Buffer.from(given));
}

function shortened(given: string): string {
  const characters = [...given.slice(0, 2 * CELL_LENGTH_MAX + 2)];
  return characters.length > CELL_LENGTH_MAX
    ? `${text(characters.slice(0, CELL_LENGTH_MAX).join(''))}...`
    : text(given);
}

function timeText(timeMs: number): string {
  return new Date(timeMs).toISOString().replace(/\.\d+/, '');
}

function jsonOf(given: string): JsonText {
  try {
    return new JsonText(given, 'data');
  } catch (error) {
    if (!(error instanceof SynodError)) throw error;
    const isSyntax = error.details.reason === 'invalid-json';
    throw new InvalidArgumentError(isSyntax ? 'expected JSON; text needs double quotes' : error.message);
  }
}

function dateOf(given: string): Date {
  const date = parseTime(given)?.date;
  if (/^\d{4}-\d\d-\d\dT.+(Z|[+-]\d\d:\d\d)$/.test(given) && date !== undefined) return date;
  throw new InvalidArgumentError('expected a time with its zone, such as 2030-01-31T08:00:00Z');
}

function priorityOf(given: string): number {
  if (/^-?\d{1,10}$/.test(given)) return Number(given);
  throw new InvalidArgumentError('expected a whole number');
}
