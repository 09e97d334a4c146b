import { createColors } from 'picocolors';

type Colors = ReturnType<typeof createColors>;

/** Standard output or standard error of a command. */
export interface TextStream {
  readonly isTTY?: boolean;
  hasColors?(): boolean;
}

/**
 * Returns functions that colour text for a stream. They leave the text plain if the stream is not a colour terminal or if `NO_COLOR` is
 * set.
 */
export function colorsOf(stream: TextStream): Colors {
  return createColors(stream.isTTY === true && stream.hasColors?.() === true);
}

/** Command that runs this CLI. Under npm it is `npx synod`, because `synod` may be missing from the user's PATH. */
export const SYNOD = process.env['npm_command'] === undefined ? 'synod' : 'npx synod';
