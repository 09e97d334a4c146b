import type { LookupAddress } from 'node:dns';
import { silentLog } from '@synod/runtime';
import { HostNames } from './host-names';

const SECOND_US = 1_000_000;
const STEP_US = 100_000;
const OLD = [{ address: '10.0.0.1', family: 4 }];
const NEW = [{ address: 'fd00::2', family: 6 }];
const UNKNOWN = new Error('getaddrinfo ENOTFOUND db');

let nowUs: number;
let names: HostNames;
let lookups: ((result: LookupAddress[] | Error) => void)[];
let alarms: Set<() => void>;
let logged: string[];

const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Lets 100 ms pass, which is the delay of all timers. */
function step(): void {
  nowUs += STEP_US;
  for (const run of [...alarms]) if (alarms.delete(run)) run();
}

/** Ends the latest lookup after some time. */
async function answer(result: LookupAddress[] | Error, afterUs = 0): Promise<void> {
  for (let us = 0; us < afterUs; us += STEP_US) step();
  lookups.at(-1)?.(result);
  await settle();
}

/** Resolves a name after a minute, with the given result of its lookup. */
async function resolveWith(result: LookupAddress[] | Error, afterUs = 0): Promise<unknown> {
  nowUs += 60 * SECOND_US;
  const found = names.resolve('db').catch((error: unknown) => error);
  await answer(result, afterUs);
  return found;
}

beforeEach(() => {
  [nowUs, lookups, alarms, logged] = [0, [], new Set(), []];
  names = new HostNames({
    clock: { monotonicUs: () => nowUs, wallMs: () => 0 },
    timers: {
      after: (_, run) => {
        alarms.add(run);
        return () => void alarms.delete(run);
      },
    },
    lookUp: () =>
      new Promise((resolve, reject) =>
        lookups.push((result) => (Array.isArray(result) ? resolve(result) : reject(result))),
      ),
  });
  const write = (message: string): void => void logged.push(message);
  names.logTo({ ...silentLog, info: write, warn: write });
});

it('an IP address needs no lookup', async () => {
  expect(await names.resolve('fd00::2')).toEqual(NEW);
  expect(lookups).toEqual([]);
});

it('all dials of a name share one lookup, and wait for its first address however long it takes', async () => {
  const found = [names.resolve('db'), names.resolve('db')];
  step();
  nowUs += 20 * SECOND_US;
  found.push(names.resolve('db'));
  expect(names.isAwaited('db')).toBe(true);
  await answer(OLD);
  expect(await Promise.all([...found, names.resolve('db')])).toEqual([OLD, OLD, OLD, OLD]);
  expect([lookups.length, names.isAwaited('db')]).toEqual([1, false]);
});

it('a dial gets a changed address if the lookup is fast', async () => {
  await resolveWith(OLD);
  expect(await resolveWith(NEW)).toEqual(NEW);
  expect([logged, alarms.size]).toEqual([[], 0]);
});

it('a dial gets the last good address while a lookup is slow, and a later dial the new one', async () => {
  await resolveWith(OLD);
  nowUs += SECOND_US;
  const found = names.resolve('db');
  expect(names.isAwaited('db')).toBe(false);
  step();
  expect([await found, await names.resolve('db')]).toEqual([OLD, OLD]);
  await answer(NEW, 5 * SECOND_US);
  expect(await names.resolve('db')).toEqual(NEW);
});

it('a name that no longer resolves keeps its address, and is logged once', async () => {
  expect(await resolveWith(UNKNOWN)).toBe(UNKNOWN);
  await resolveWith(OLD);
  expect([await resolveWith(UNKNOWN), await resolveWith(UNKNOWN)]).toEqual([OLD, OLD]);
  expect(logged).toEqual(['a name does not resolve', 'a name resolves again', 'a name does not resolve']);
});

it('a pause of the process makes no lookup slow', async () => {
  void names.resolve('db');
  nowUs += 5 * SECOND_US;
  await answer(OLD, STEP_US);
  expect(logged).toEqual([]);
});

it('slow lookups of a name are logged once, until one is fast', async () => {
  for (const seconds of [5, 5, 0, 5, 5]) await resolveWith(OLD, seconds * SECOND_US);
  expect(logged).toEqual(Array(2).fill('a name lookup is slow; check the name servers'));
});
