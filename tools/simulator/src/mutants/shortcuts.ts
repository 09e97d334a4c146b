import type { DirectedTest, Mutant } from './mutant';

const TRANSACTIONS = 'libs/store-client/src/transactions';
const EARLY = `${TRANSACTIONS}/shortcuts/early-reads.ts`;
const SHORTCUTS = `${TRANSACTIONS}/shortcuts/shortcuts.ts`;
const READS = 'apps/storage-shard/src/leader/reads/reads.ts';

const directed = (title: string): DirectedTest => ({ file: `${TRANSACTIONS}/shortcuts/shortcuts.spec.ts`, title });

export const SHORTCUT_MUTANTS: readonly Mutant[] = [
  {
    name: 'early-read-takes-any-version',
    area: 'zones',
    breaks: 'Early reads are one snapshot only if no row is newer than the known timestamp.',
    file: EARLY,
    find: 'version > knownTs',
    replace: 'version < 0n',
  },
  {
    name: 'early-read-is-stale',
    area: 'zones',
    breaks: 'An early read notices a write after the known timestamp.',
    file: READS,
    find: ' && !newest',
    replace: '',
  },
  {
    name: 'early-read-passes-an-intent',
    area: 'zones',
    breaks: 'An early read waits for every intent, because its commit may be acknowledged.',
    file: READS,
    find: 'newest ? this.gate.newestIntentTs(names) : readTs',
    replace: 'readTs',
    test: {
      file: 'apps/storage-shard/src/leader/reads/reads.spec.ts',
      title: 'a read of the newest versions waits for an intent above its timestamp',
    },
  },
  {
    name: 'early-rows-are-not-confirmed',
    area: 'zones',
    breaks: 'A function gets rows of its timestamp only if its early rows hold there.',
    file: EARLY,
    find: 'holds ? result :',
    replace: 'holds || ts > 0n ? result :',
    test: directed('a write between an early read and the timestamp tears no snapshot'),
  },
  {
    name: 'timestamp-names-another-state',
    area: 'zones',
    breaks: 'A snapshot at the timestamp of a transaction shows what the transaction has read.',
    file: SHORTCUTS,
    find: 'void this.early?.confirm();',
    replace: '',
    test: directed('the timestamp names the state that the function has read'),
  },
  {
    name: 'commit-forgets-the-guesses',
    area: 'collections',
    breaks: 'The commit checks the rows that an insert has guessed.',
    file: `${TRANSACTIONS}/transaction.ts`,
    find: 'this.versions.set(name(key), { key, version, live: true });',
    replace: 'void version;',
  },
  {
    name: 'guess-decides-without-a-commit',
    area: 'collections',
    breaks: 'If nothing commits, a read checks the guesses.',
    file: SHORTCUTS,
    find: 'await this.checkGuesses();',
    replace: '',
    test: directed('a wrong guess decides no result of a function that writes nothing'),
  },
  {
    name: 'read-follows-a-wrong-guess',
    area: 'collections',
    breaks: 'A function gets no row that may contradict its guess.',
    file: SHORTCUTS,
    find: 'if (this.hasFailed) throw runsAgain();',
    replace: '',
    test: directed('a function gets no row after a wrong guess'),
  },
];
