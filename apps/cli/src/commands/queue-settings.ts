import { type Command, InvalidArgumentError } from 'commander';
import { type Client, queueKeys, type QueueLimits, type QueueSettings, type Rate, SynodError } from '@synod/sdk';
import { table } from '../format';
import { type EndpointOptions, withClient, withNamespace } from '../session';
import { SYNOD } from '../terminal';
import { durationText, parseDuration } from '../units';

interface ConfigureOptions extends EndpointOptions {
  readonly concurrency?: number | 'none';
  readonly rate?: Rate | 'none';
  readonly keyConcurrency?: number | 'none';
  readonly keyRate?: Rate | 'none';
  readonly deadLetterTtl?: number | 'none';
  readonly json?: boolean;
}

/** Adds the commands for the settings of a queue to `synod queue`. */
export function addSettingsCommands(queue: Command): void {
  const onQueue = (name: string, description: string): Command =>
    withNamespace(queue.command(name)).description(description).argument('<queue>');
  onQueue(
    'configure',
    'Print or change the settings of a queue, for all its workers. The value "none" removes a setting.',
  )
    .option('--concurrency <count>', 'messages that run at a time', orNone(countOf))
    .option('--rate <count/duration>', 'starts within a time, such as 100/1s', orNone(rateOf))
    .option('--key-concurrency <count>', 'messages of one limit key that run at a time', orNone(countOf))
    .option('--key-rate <count/duration>', 'starts of one limit key within a time', orNone(rateOf))
    .option(
      '--dead-letter-ttl <duration>',
      'age at which workers delete a dead letter, such as 7d',
      orNone(parseDuration),
    )
    .option('--json', 'as a JSON object')
    .action(configure);
  onQueue('pause', 'Let no worker take a message. Running messages go on.')
    .option('--create', 'accept a queue that does not exist yet')
    .action(async (name: string, options: EndpointOptions & { readonly create?: boolean }) => {
      await withClient(options, async (client) => {
        if (options.create !== true) await checkExists(client, name, 'to pause it before its first use, pass --create');
        await client.queues.pause(name);
      });
      process.stdout.write('Paused the queue.\n');
    });
  onQueue('resume', 'End the pause of a queue.').action(async (name: string, options: EndpointOptions) => {
    await withClient(options, async (client) => {
      await checkExists(client, name, 'correct the name');
      await client.queues.resume(name);
    });
    process.stdout.write('Resumed the queue.\n');
  });
}

/** Refuses a misspelt name, because the queue that was meant would go on as before. */
async function checkExists({ stored, namespace }: Client, name: string, advice: string): Promise<void> {
  const { prefix } = queueKeys(name, namespace);
  if ((await stored.kv.entries({ prefix }, { limit: 1, keysOnly: true }).toArray()).length > 0) return;
  throw new SynodError('not-found', `there is no queue ${JSON.stringify(name)} in "${SYNOD} queue list"; ${advice}`);
}

export function countOf(given: string): number {
  if (/^[1-9]\d{0,8}$/.test(given)) return Number(given);
  throw new InvalidArgumentError('expected a whole number, at least 1');
}

async function configure(name: string, options: ConfigureOptions): Promise<void> {
  const { concurrency, rate, keyConcurrency, keyRate, deadLetterTtl } = options;
  const change = <T>(given: T | 'none'): T | null => (given === 'none' ? null : given);
  const changes = {
    concurrency: change(concurrency),
    rate: change(rate),
    perKey: { concurrency: change(keyConcurrency), rate: change(keyRate) },
    deadLetterTtlMs: change(deadLetterTtl),
  };
  const onlyPrints = (concurrency ?? rate ?? keyConcurrency ?? keyRate ?? deadLetterTtl) === undefined;
  const settings = await withClient(options, ({ queues }) =>
    onlyPrints ? queues.settings(name) : queues.configure(name, changes),
  );
  process.stdout.write(options.json === true ? `${JSON.stringify(settings)}\n` : settingsText(settings));
}

function settingsText({ paused, perKey = {}, deadLetterTtlMs, ...total }: QueueSettings): string {
  const rowsOf = (prefix: string, { concurrency, rate }: QueueLimits): string[][] => [
    [`${prefix}concurrency`, String(concurrency ?? 'none')],
    [`${prefix}rate`, rate === undefined ? 'none' : `${rate.max}/${durationText(rate.perMs)}`],
  ];
  return table([
    ['paused', paused ? 'yes' : 'no'],
    ...rowsOf('', total),
    ...rowsOf('key-', perKey),
    ['dead-letter-ttl', deadLetterTtlMs === undefined ? 'none' : durationText(deadLetterTtlMs)],
  ]);
}

function orNone<T>(parse: (given: string) => T): (given: string) => T | 'none' {
  return (given) => (given === 'none' ? given : parse(given));
}

function rateOf(given: string): Rate {
  const [, max, period] = /^(\d+)\/(.+)$/.exec(given) ?? [];
  if (max === undefined || period === undefined)
    throw new InvalidArgumentError('expected a count and a duration, such as 100/1s');
  return { max: countOf(max), perMs: parseDuration(period) };
}
