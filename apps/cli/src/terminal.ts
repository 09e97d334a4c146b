import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { stripVTControlCharacters } from 'node:util';
import { systemClock, TimeLeft } from '@synod/runtime';
import { inertText, readableText } from '@synod/service-kit';
import { SingleBar } from 'cli-progress';
import { createColors } from 'picocolors';
import { roughDurationText } from './units';

const COLORS = ['bold', 'dim', 'cyan', 'green', 'red', 'yellow'] as const;
type Colors = Record<(typeof COLORS)[number], (text: string) => string>;

/** Standard output or standard error of a command. */
export interface TextStream {
  readonly isTTY?: boolean;
  hasColors?(): boolean;
}

/** Characters that stay in a message or a log, although a key would show them as escapes. */
const KEPT = '\n\t\\';
/** Mark before each colour code of this process. Stored text cannot contain the mark, and so cannot pass for a colour. */
const SEAL = randomUUID();
const SEALED_CODE = new RegExp(`${SEAL}(\u001b\\[\\d+m)`);

/** Original `write` method of each guarded stream. */
const guarded = new WeakMap<TextStream, (text: string) => boolean>();

/**
 * Keeps control characters out of a stream, whichever command writes them, because a pipe often ends at a terminal too. Only `colorsOf`,
 * `redraw` and `progressBar` can then control a terminal.
 *
 * - A string is text or JSON. Its remaining control characters become `\uNNNN`, which suits both.
 * - Bytes are data, such as the value of `kv get`. A pipe or a file gets them unchanged, and a terminal as `proseText`.
 */
export function guardOutput(stream: NodeJS.WriteStream): void {
  const write = stream.write.bind(stream) as (chunk: string | Uint8Array, ...rest: unknown[]) => boolean;
  guarded.set(stream, write);
  stream.write = (chunk: string | Uint8Array, ...rest: unknown[]): boolean => {
    const callbacks = rest.filter((each) => typeof each === 'function');
    if (typeof chunk !== 'string') return write(stream.isTTY ? proseText(chunk) : chunk, ...callbacks);
    // Each colour code has an escape character, which is quick to find.
    if (!chunk.includes('\u001b')) return write(inertText(chunk), ...callbacks);
    const parts = chunk.split(SEALED_CODE).map((part, index) => (index % 2 === 1 ? part : inertText(part)));
    return write(parts.join(''), ...callbacks);
  };
}

/** Formats a message or a log for people. It keeps its lines, tabs and backslashes. Other control characters and invalid UTF-8 become `\xNN`. */
export function proseText(text: string | Uint8Array): string {
  return readableText(Buffer.from(text), KEPT);
}

function isGuarded(stream: TextStream): boolean {
  return guarded.has(stream);
}

/**
 * Returns functions that colour text for a stream. They leave the text plain if the stream is not a colour terminal or if `NO_COLOR` is
 * set.
 */
export function colorsOf(stream: TextStream): Colors {
  const colors = createColors(stream.isTTY === true && stream.hasColors?.() === true);
  if (!colors.isColorSupported || !isGuarded(stream)) return colors;
  const sealed = COLORS.map((name) => {
    const [open, close] = colors[name](' ').split(' ');
    return [name, (text: string) => `${SEAL}${open}${text}${SEAL}${close}`];
  });
  return Object.fromEntries(sealed) as Colors;
}

/** Returns text without its colours. */
export function plainText(text: string): string {
  return stripVTControlCharacters(text.replaceAll(SEAL, ''));
}

/** Replaces the screen of a terminal by the first lines of a text, and cuts them at its edge. */
export function redraw(stream: NodeJS.WriteStream, text: string): void {
  const write = guarded.get(stream) ?? stream.write.bind(stream);
  const lines = text.split('\n').slice(0, (stream.rows || Infinity) - 1);
  // One write turns the wrapping off and on again, so Ctrl-C cannot leave it off.
  write(`\u001b[H\u001b[J\u001b[?7l${inertText(lines.join('\n'))}\u001b[?7h\n`);
}

export interface ProgressBar {
  /** @param share finished part of the work, from 0 to 1 */
  update(share: number, text: string): void;
  stop(): void;
}

/** Shows a bar, the time that is left and a line of text until `stop`, if the stream is a terminal. */
export function progressBar(stream: NodeJS.WriteStream, firstText: string): ProgressBar {
  const { isTTY } = stream;
  const write = guarded.get(stream) ?? stream.write.bind(stream);
  const direct = Object.defineProperty({ isTTY, write }, 'columns', { get: () => stream.columns });
  const bar = new SingleBar({
    format: '{bar} {text}',
    stream: direct as unknown as NodeJS.WriteStream,
    barCompleteChar: '█',
    barIncompleteChar: '░',
    // A narrow terminal needs its room for the text.
    barsize: Math.min(20, Math.ceil((stream.columns || Infinity) / 4)),
    clearOnComplete: true,
    // Cuts long lines. The default turns off the terminal's line wrapping, and Ctrl-C would leave the wrapping off.
    linewrap: true,
  });
  bar.start(1, 0, { text: firstText });
  const timeLeft = new TimeLeft(systemClock);
  return {
    update(share, text) {
      if (!isTTY) return;
      const leftMs = timeLeft.remainingMs(share, 1);
      // The time comes first, because a narrow terminal cuts the end of the line.
      const time = leftMs ? `${roughDurationText(leftMs)} left, ` : '';
      bar.update(share, { text: time + readableText(Buffer.from(text), '\\') });
    },
    stop: () => bar.stop(),
  };
}

/** Shows a bar on standard error while `work` runs. */
export function withProgress<T>(firstText: string, work: (update: ProgressBar['update']) => Promise<T>): Promise<T> {
  const bar = progressBar(process.stderr, firstText);
  return work((share, text) => bar.update(share, text)).finally(() => bar.stop());
}

/** Writes to standard output, and waits for a slow reader. */
export async function print(text: string | Uint8Array): Promise<void> {
  if (!process.stdout.write(text)) await once(process.stdout, 'drain');
}

/** Command that runs this CLI. Under npm it is `npx synod`, because `synod` may be missing from the user's PATH. */
export const SYNOD = process.env['npm_command'] === undefined ? 'synod' : 'npx synod';
