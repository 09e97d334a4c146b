import { VALUE_BYTES_MAX } from '@synod/messages';
import { parseJson, survivesParsing } from '@synod/records';
import { SynodError } from '@synod/runtime';
import { invalid } from '../arguments';

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|(-?\d[\d.eE+-]*)/g;

/** JSON that another program has written, as the data or the result of a message. It is stored as it is, so `1.0` stays a float in Python. */
export class JsonText {
  /**
   * @param name name of the text in an error
   * @throws {SynodError} `invalid-argument` if the text is no JSON, is too long, or has a number that a handler would get changed
   */
  constructor(
    readonly text: string,
    name: string,
  ) {
    const bytes = Buffer.byteLength(text);
    if (bytes > VALUE_BYTES_MAX)
      throw invalid(`${name} has ${bytes} bytes: at most ${VALUE_BYTES_MAX}; store it elsewhere, and send its key`);
    parseJson(text, name);
    for (const [, number] of text.matchAll(STRING_OR_NUMBER)) {
      if (number !== undefined && !survivesParsing(number))
        throw new SynodError(
          'invalid-argument',
          `${name} has a number with more digits than JavaScript holds; send it as a string`,
          { reason: 'inexact-value' },
        );
    }
  }
}
