import { escapeName, Namespace, queuePrefix } from '@synod/messages';
import { FORMATS } from '@synod/runtime';

/** With every byte escaped, a queue's name and one id or group still fit into a key. */
export const QUEUE_BYTES_MAX = 100;
/** Size up to which data lies in the row of its message. Every lease rewrites that row, and the dispatcher keeps a copy. */
const INLINE_BYTES_MAX = 4_096;
const DIGITS = 15;
/** Lease that the row format shows for a message with its own `attemptsMax`, `backoffMs` or `resultTtlMs`. The true lease is in `ownLease`. */
const RESERVED = { token: 'reserved', ms: 1e15 };

/** Message as its row has it. The row is a line of JSON with all fields but `data`, and then `data`. */
export interface Row {
  readonly id: string;
  /** End of the message's keys. It is unique, and contains the hash tag that keeps them on one shard. */
  readonly name: string;
  readonly enqueuedAtMs: number;
  /** Number of attempts that have begun. */
  readonly attempts: number;
  readonly group?: string | undefined;
  /** Position in the group. */
  readonly turn?: number | undefined;
  /** End of the delay of a message that waits behind another of its group. */
  readonly dueAtMs?: number | undefined;
  /** Options of the message that replace the worker's. */
  readonly attemptsMax?: number | undefined;
  readonly backoffMs?: number | undefined;
  readonly priority?: number | undefined;
  readonly limitKey?: string | undefined;
  readonly resultTtlMs?: number | undefined;
  readonly error?: string | undefined;
  /** Whether the index of ids counts the message. */
  readonly indexed?: true | undefined;
  /** Whether the enqueue wrote this row together with a place that counts no other message. */
  readonly sole?: true | undefined;
  /** Whether an attempt has ended with the silence of its worker. */
  readonly lapsed?: true | undefined;
  /** Lease of a running message. It ends `ms` after the row's version. `token` makes the row of each attempt unique. */
  readonly lease?: { readonly token: string; readonly ms: number } | undefined;
  /** Payload; undefined if it has a key of its own. */
  readonly data: string | undefined;
}

/** Keys of one queue. docs/internals/queue-protocol.md has the table. */
export class QueueKeys {
  readonly prefix: string;
  readonly about: string;
  readonly settings: string;
  readonly due: string;
  readonly held: string;
  readonly dead: string;
  readonly schedules: string;
  readonly places: string;
  readonly results: string;

  constructor(
    readonly queue: string,
    readonly namespace: Namespace = Namespace.DEFAULT,
  ) {
    const prefix = (this.prefix = namespace.keys.text + queuePrefix(queue));
    this.about = `${prefix}about`;
    this.settings = `${prefix}settings`;
    this.due = `${prefix}due/`;
    this.held = `${prefix}held/`;
    this.dead = `${prefix}dead/`;
    this.schedules = `${prefix}schedules/`;
    this.places = `${prefix}places/`;
    this.results = `${prefix}results/`;
  }

  dueAt(timeMs: number, name: string): string {
    return `${this.due}${padded(timeMs)}/${name}`;
  }

  deadAt(timeMs: number, name: string): string {
    return `${this.dead}${padded(timeMs)}/${name}`;
  }

  heldAt(group: string, turn: number): string {
    return `${this.held}${groupTag(group)}/${padded(turn)}`;
  }

  /** Returns the key of a group's next free turn. It exists while the group has messages. */
  group(group: string): string {
    return `${this.prefix}groups/${groupTag(group)}`;
  }

  data(name: string): string {
    return `${this.prefix}data/${name}`;
  }

  id(id: string): string {
    return `${this.prefix}ids/${idTag(id)}`;
  }

  place(id: string): string {
    return this.places + idTag(id);
  }

  result(id: string): string {
    return this.results + idTag(id);
  }

  /** Returns the key that records the start of an attempt, for the limits on the rate. Its value is the message's limit key. */
  start(token: string, name: string): string {
    return `${this.prefix}starts/${token}/${name}`;
  }

  schedule(name: string): string {
    return this.schedules + escapeName(name);
  }
}

export function groupTag(group: string): string {
  return `{g${escapeName(group)}}`;
}

export function idTag(id: string): string {
  return `{i${escapeName(id)}}`;
}

/** Returns the time in a key below `due` or `dead`; 0 if there is none. */
export function timeIn(key: string, prefix: string): number {
  const digits = key.slice(prefix.length, prefix.length + DIGITS);
  return /^\d+$/.test(digits) ? Number(digits) : 0;
}

export function isInline(data: string): boolean {
  return data.length * 3 <= INLINE_BYTES_MAX || Buffer.byteLength(data) <= INLINE_BYTES_MAX;
}

export function encodeRow({ data, ...header }: Row): string {
  const isReserved = (header.attemptsMax ?? header.backoffMs ?? header.resultTtlMs) !== undefined;
  const reservation = isReserved && { lease: RESERVED, ownLease: header.lease };
  const line = JSON.stringify({ format: FORMATS.queueRows, ...header, ...reservation });
  return data === undefined ? line : `${line}\n${data}`;
}

/** Returns undefined for a value that no queue of this format has written. @param bytes stored form of `value`, unless it is known to be UTF-8 */
export function decodeRow({ value, bytes }: { readonly value: string; readonly bytes?: Uint8Array }): Row | undefined {
  const end = value.indexOf('\n');
  const header = parseRecord(end < 0 ? value : value.slice(0, end));
  if (header === undefined || (bytes !== undefined && value.includes('\uFFFD') && !Buffer.from(value).equals(bytes)))
    return undefined;
  const row = header as { -readonly [Name in keyof Row]?: Row[Name] } & { ownLease?: Row['lease'] };
  if (row.lease?.token === RESERVED.token) [row.lease, row.ownLease] = [row.ownLease, undefined];
  const isSound =
    typeof row.id === 'string' &&
    typeof row.name === 'string' &&
    Number.isInteger(row.attempts) &&
    (row.group === undefined || (typeof row.group === 'string' && Number.isInteger(row.turn))) &&
    Number.isInteger(row.attemptsMax ?? 0) &&
    Number.isInteger(row.backoffMs ?? 0) &&
    Number.isInteger(row.priority ?? 0) &&
    Number.isInteger(row.resultTtlMs ?? 0) &&
    typeof (row.limitKey ?? '') === 'string' &&
    (row.lease === undefined || Number.isInteger(row.lease?.ms));
  return isSound ? { ...(row as Row), data: end < 0 ? undefined : value.slice(end + 1) } : undefined;
}

/** Parses a JSON object of the present format; undefined for any other text. */
export function parseRecord(text: string): object | undefined {
  try {
    const record = JSON.parse(text) as { readonly format?: unknown } | null;
    return record?.format === FORMATS.queueRows ? record : undefined;
  } catch {
    return undefined;
  }
}

function padded(number: number): string {
  return String(number).padStart(DIGITS, '0');
}
