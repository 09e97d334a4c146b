/** Record of about 420 bytes of JSON that compresses as an application's does. It has three UUIDs, and texts of pronounceable words. */
export interface Ticket {
  readonly _id: string;
  readonly project: string;
  readonly assignee: string;
  readonly slug: string;
  readonly createdAt: Date;
  readonly priority: number;
  readonly hours: number;
  readonly title: string;
  readonly text: string;
}

export const PROJECT_TICKETS = 10_000;
export const PRIORITIES = 10;
/** Sum of `hours` in each project, whose tickets take 1 to 8 hours in turn. */
export const PROJECT_HOURS = 4.5 * PROJECT_TICKETS;

const TICKET_BYTES = 420;
const ASSIGNEES = 1_000;
const VOCABULARY = 20_000;
const SYLLABLES =
  `the of and to in is for on it as at be or re con de ex pro com dis un ing er ed tion ly ment al ble ter ver ty
  man per ca mo si la ri po tu sta ne vi gra ple fi wor ack out`.split(/\s+/);

/** Tickets of several projects, which take turns. A ticket follows from its number, so every run has the same ones. */
export class Tickets {
  readonly projectCount: number;
  readonly count: number;
  private readonly words = Array.from({ length: VOCABULARY }, (_, rank) => wordOf(rank));

  /** @param count number of tickets, which is rounded up to whole projects */
  constructor(count: number) {
    this.projectCount = Math.ceil(count / PROJECT_TICKETS);
    this.count = this.projectCount * PROJECT_TICKETS;
  }

  /** Returns tickets that have at least `bytes` of JSON together. */
  static ofSize(bytes: number): Tickets {
    return new Tickets(bytes / TICKET_BYTES);
  }

  at(number: number): Ticket {
    const draw = drawsOf(number);
    const position = Math.floor(number / this.projectCount);
    return {
      _id: uuidOf(draw),
      project: this.projectOf(number),
      assignee: uuidOf(drawsOf(~(draw() % ASSIGNEES))),
      slug: this.slugOf(number),
      createdAt: this.timeOf(number),
      priority: position % PRIORITIES,
      hours: 1 + (position % 8),
      title: this.textOf(5, draw),
      text: this.textOf(19 + (draw() % 19), draw),
    };
  }

  projectOf(number: number): string {
    return uuidOf(drawsOf(~(ASSIGNEES + (number % this.projectCount))));
  }

  slugOf(number: number): string {
    return mix(number).toString(36);
  }

  timeOf(number: number): Date {
    return new Date(1_700_000_000_000 + 1_000 * number + (mix(number) % 1_000));
  }

  /** Returns words whose frequencies follow Zipf's law. */
  private textOf(wordCount: number, draw: () => number): string {
    const words: string[] = [];
    while (words.length < wordCount) words.push(this.words[Math.floor(VOCABULARY ** (draw() / 2 ** 32))] as string);
    return words.join(' ');
  }
}

/** Spells a rank with syllables as its digits, so frequent words are short. */
function wordOf(rank: number): string {
  return rank === 0 ? '' : `${SYLLABLES[rank % SYLLABLES.length]}${wordOf(Math.floor(rank / SYLLABLES.length))}`;
}

function uuidOf(draw: () => number): string {
  const bytes = Buffer.allocUnsafe(16);
  for (let at = 0; at < bytes.length; at += 4) bytes.writeUInt32BE(draw(), at);
  const hex = bytes.toString('hex');
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-4${hex.slice(13, 16)}-a${hex.slice(17, 20)}-${hex.slice(20)}`;
}

/** Returns a generator of 32-bit numbers. Different seeds give different first numbers. */
function drawsOf(seed: number): () => number {
  let count = 0;
  return () => mix(mix(seed) ^ mix(++count));
}

/** Permutes the 32-bit numbers, with the finalizer of MurmurHash3. */
function mix(value: number): number {
  const first = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35);
  return (second ^ (second >>> 16)) >>> 0;
}
