import { type Account, type Labels, Ledger } from '@synod/accounts';
import { BATCH_OPERATIONS_MAX, KEY_BYTES_MAX, keyNamespaceLength, subjectLength, subjectOf } from '@synod/messages';
import { type Origin, parseOrigin } from '@synod/runtime';

/** Number of prefixes that one caller opens accounts for in a period. Keys that begin with an id would open one for each call. */
const PREFIXES_MAX = 200;
/** Number of callers, and of subjects for each, at which the shortcuts to their accounts are dropped. */
const SHORTCUTS_MAX = 4_096;

/** Accounts of one caller for one subject, by shape. */
interface Sheet {
  readonly labels: Omit<Labels, 'shape'>;
  readonly accounts: Map<string, Account>;
  /** Beginning that only keys of this subject have; undefined if there is none. */
  readonly prefix: string | undefined;
}

/** User and application to which work is charged. Finds the account for a key without building its labels. */
export class Payer {
  /** Sheets by the beginning that decides a key's subject. */
  private readonly sheets = new Map<string, Sheet>();
  /** Sheets for the prefixes beyond `PREFIXES_MAX`, by the beginning of their namespace. */
  private readonly overflow = new Map<string, Sheet>();
  private latest: Sheet | undefined;

  constructor(
    private readonly ledger: Ledger,
    readonly origin: Origin,
  ) {}

  accountOf(key: Buffer, shape: string): Account {
    // Most keys have the subject of the key before.
    const known = this.latest?.prefix ?? '';
    let sheet = known === '' ? undefined : this.latest;
    for (let at = known.length - 1; at >= 0 && sheet !== undefined; at--)
      if (key[at] !== known.charCodeAt(at)) sheet = undefined;
    if (sheet === undefined) {
      const prefix = key.toString('latin1', 0, Math.min(subjectLength(key), KEY_BYTES_MAX));
      sheet = this.latest = this.sheets.get(prefix) ?? this.openSheet(key, prefix);
    }
    let account = sheet.accounts.get(shape);
    if (account === undefined) sheet.accounts.set(shape, (account = this.ledger.accountOf({ ...sheet.labels, shape })));
    return account;
  }

  private openSheet(key: Buffer, prefix: string): Sheet {
    const start = keyNamespaceLength(key);
    // Collections, queues and Synod's own rows always keep their names.
    const overflows = this.sheets.size >= PREFIXES_MAX && !prefix.includes('synod/', start);
    const [sheets, place] = overflows ? [this.overflow, prefix.slice(0, start)] : [this.sheets, prefix];
    const known = sheets.get(place);
    if (known !== undefined) return known;
    const { user, application } = this.origin;
    const { namespace, kind, name, prefixLength } = subjectOf(key);
    const labels = { user, application, namespace, kind, name: overflows ? null : name };
    const sheet = {
      labels,
      accounts: new Map<string, Account>(),
      prefix: prefixLength === prefix.length ? prefix : undefined,
    };
    if (sheets.size >= SHORTCUTS_MAX) sheets.clear();
    sheets.set(place, sheet);
    return sheet;
  }
}

/** Ledger of a node, with the payers of its open accounts. */
export class Payers {
  readonly ledger: Ledger;
  private readonly known = new Map<string, readonly Payer[]>();

  constructor(startUs: number) {
    this.ledger = new Ledger(startUs, () => this.known.clear());
  }

  /** Returns the payer of a request, or one for each operation of a mixed batch. They are valid until the ledger advances. */
  of(origin: string): readonly Payer[] {
    return this.known.get(origin) ?? this.open(origin);
  }

  private open(origin: string): readonly Payer[] {
    if (origin.includes('\n')) return origin.split('\n', BATCH_OPERATIONS_MAX).map((line) => this.of(line)[0] as Payer);
    const payers = [new Payer(this.ledger, parseOrigin(origin))];
    if (this.known.size >= SHORTCUTS_MAX) this.known.clear();
    this.known.set(origin, payers);
    return payers;
  }
}
