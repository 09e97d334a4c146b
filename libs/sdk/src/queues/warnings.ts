import type { QueuePorts } from './ports';

const ERROR_LENGTH_MAX = 2_000;
/** Number of errors of a chain of causes that are kept. */
const ERRORS_MAX = 5;
/** Shortest time between two warnings of one kind. */
const QUIET_US = 60_000_000;

/** Warnings about one queue, for an application that does not listen to its errors. Texts are quoted, because they reach a terminal. */
export class Warnings {
  private readonly lastUs = { 'queue-delayed': -Infinity, 'dead-letter': -Infinity };

  constructor(
    private readonly ports: Pick<QueuePorts, 'clock' | 'warn'>,
    private readonly queue: string,
  ) {}

  error(error: unknown): void {
    this.warn('queue-delayed', `trying again after ${firstLine(describe(error))}`);
  }

  deadLetter(id: string, error: string): void {
    this.warn('dead-letter', `message ${JSON.stringify(id)} is a dead letter after ${firstLine(error)}`);
  }

  private warn(name: keyof Warnings['lastUs'], text: string): void {
    const nowUs = this.ports.clock.monotonicUs();
    if (nowUs - this.lastUs[name] < QUIET_US) return;
    this.lastUs[name] = nowUs;
    this.ports.warn(name, `queue ${JSON.stringify(this.queue)}: ${text}`);
  }
}

/** Returns the text of anything that a handler may throw, with its causes. Each gets a share of the length, so a stack hides no cause. */
export function describe(error: unknown): string {
  const chain = new Set([error]);
  for (const link of chain) for (const cause of causesOf(link)) if (chain.size < ERRORS_MAX) chain.add(cause);
  const share = Math.floor((ERROR_LENGTH_MAX + 1) / chain.size) - 1;
  return [...chain]
    .map((link, index) => `${index === 0 ? '' : 'Caused by: '}${textOf(link)}`.slice(0, share))
    .join('\n');
}

/** Returns the `cause` of an error, and the `errors` of an `AggregateError`. */
function causesOf(error: unknown): unknown[] {
  try {
    const { cause, errors } = error as { cause?: unknown; errors?: unknown };
    return [cause, ...(Array.isArray(errors) ? (errors as unknown[]) : [])].filter((each) => each != null);
  } catch {
    return [];
  }
}

function textOf(error: unknown): string {
  try {
    if (typeof error !== 'object' || error === null) return String(error);
    const { name = 'Error', message, stack } = error as Partial<Error>;
    if (typeof message !== 'string') return JSON.stringify(error);
    return stack?.includes(message) === true ? stack : `${name}: ${message}`;
  } catch {
    return 'the handler threw a value that has no text';
  }
}

function firstLine(text: string): string {
  return JSON.stringify(text.split('\n', 1)[0]);
}
