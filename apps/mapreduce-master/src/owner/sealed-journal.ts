import { jobKeys } from '@synod/metadata';
import type { OwnerSecret } from '@synod/rpc';
import { FORMATS, type Log, SynodError } from '@synod/runtime';
import type { Owner } from '@synod/service-kit';
import type { Journal } from '../journal/journal';

/** Start of a sealed value. No plain value has it: those are JSON or base64. */
const SEALED = `sealed:${FORMATS.sealedJournal}:`;
const MARK = jobKeys.sealed.subarray(jobKeys.journal.length).toString();
const RUNNING = jobKeys.running.subarray(jobKeys.journal.length).toString();

export interface SealingParts {
  readonly log: Log;
  /** Absent if the journal needs no seals. */
  readonly owner?: Owner | undefined;
  /** Returns the secrets for entries from a time when the cluster had an owner. */
  readonly formerSecrets: () => readonly OwnerSecret[];
  /** Value of `--drop-sealed-jobs`. */
  readonly dropSealedJobs?: boolean;
}

/**
 * Journal in a coordination service that every account can read and write. Its entries name code and files, and quote the input. So each
 * is encrypted and authenticated with the owner's secret, and a master acts on no other entry.
 */
export class SealedJournal implements Journal {
  /** Entries that are stored without a seal, because a master of the previous release may have to read them. */
  private plain: Map<string, string> | undefined;
  private isMarked = false;

  constructor(
    private readonly parts: SealingParts,
    private readonly stored: Journal,
  ) {
    if (parts.owner?.isRequired === false) this.plain = new Map();
  }

  async load(): Promise<ReadonlyMap<string, string>> {
    return this.open(await this.stored.load());
  }

  /**
   * Returns the error for a journal whose unfinished jobs this master cannot read; undefined if it may open the journal. Entries that
   * another account has added do not count, as long as any entry opens.
   */
  refusalOf(loaded: ReadonlyMap<string, string>): SynodError | undefined {
    const secrets = this.secrets();
    const sealed = [...loaded].filter(([, value]) => value.startsWith(SEALED));
    const jobs = new Set(
      sealed.flatMap(([key]) => (key.startsWith(RUNNING) ? key.slice(RUNNING.length).split('/', 1) : [])),
    );
    if (jobs.size === 0 || this.parts.dropSealedJobs === true) return undefined;
    if (sealed.some(([key, value]) => unseal(secrets, key, value) !== undefined)) return undefined;
    const own = secrets[0] === undefined ? 'that this master lacks' : `other than ${secrets[0].file}`;
    return new SynodError(
      'failed-precondition',
      `the journal has unfinished jobs, such as ${[...jobs][0]}, under a secret ${own}; restore the former secret or name it in SYNOD_SECRET_FILE, and restart the masters and workers; to give up all earlier jobs instead, restart the masters once with --drop-sealed-jobs (SYNOD_DROP_SEALED_JOBS=true)`,
    );
  }

  /** Returns the trustworthy ones of the loaded entries, and erases the others. */
  open(loaded: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
    const { owner, log } = this.parts;
    const secrets = this.secrets();
    const entries = new Map<string, string>();
    const foreign: string[] = [];
    for (const [key, value] of loaded) {
      if (key === MARK) this.isMarked = true;
      else if (value.startsWith(SEALED)) {
        const text = unseal(secrets, key, value);
        if (text === undefined) foreign.push(key);
        else entries.set(key, text);
      } else if (owner?.isRequired === true) foreign.push(key);
      else {
        entries.set(key, value);
        this.plain?.set(key, value);
      }
    }
    if (foreign.length > 0)
      log.error('the job journal has entries without the seal of this account; they are dropped', {
        entries: foreign.length,
        secret: owner?.secret.file,
      });
    for (const key of foreign) this.stored.erase(key);
    for (const [key, text] of entries) {
      // An erasure takes all keys with its prefix. And in a cluster that no longer has an owner, the next master may lack the secret.
      const isStale = owner === undefined && loaded.get(key) !== text;
      if (isStale || foreign.some((prefix) => key.startsWith(prefix))) this.put(key, text);
    }
    return entries;
  }

  /** Seals the remaining entries, and then leaves the mark by which all masters and workers begin to require proofs. */
  async finishUpgrade(): Promise<void> {
    if (this.parts.owner === undefined) return;
    const { plain } = this;
    this.plain = undefined;
    for (const [key, value] of plain ?? []) this.put(key, value);
    if (!this.isMarked) this.stored.put(MARK, '');
    await this.flush();
  }

  put(key: string, value: string): void {
    const { owner } = this.parts;
    this.plain?.set(key, value);
    if (owner === undefined || this.plain !== undefined) return this.stored.put(key, value);
    this.stored.put(key, SEALED + owner.secret.seal(purposeOf(key), Buffer.from(value)).toString('base64'));
  }

  erase(prefix: string): void {
    for (const key of this.plain?.keys() ?? []) if (key.startsWith(prefix)) this.plain?.delete(key);
    this.stored.erase(prefix);
  }

  flush(): Promise<void> {
    return this.stored.flush();
  }

  private secrets(): readonly OwnerSecret[] {
    const { owner, formerSecrets } = this.parts;
    return owner === undefined ? formerSecrets() : [owner.secret];
  }
}

function unseal(secrets: readonly OwnerSecret[], key: string, value: string): string | undefined {
  const sealed = Buffer.from(value.slice(SEALED.length), 'base64');
  return secrets
    .map((secret) => secret.open(purposeOf(key), sealed))
    .find((bytes) => bytes !== undefined)
    ?.toString();
}

function purposeOf(key: string): string {
  return `journal ${key}`;
}
