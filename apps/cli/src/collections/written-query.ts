// Reads the JSON of a query for `find`, `update` and `delete`.
import { lossIn, type OptionWords, parseQuery, rewordAdvice, withAdviceIn, type WrittenQuery } from '@synod/records';
import { SynodError } from '@synod/runtime';
import type { Client, StoredCollection, StoredQuery } from '@synod/sdk';
import { UsageError } from '@synod/service-kit';
import { type EndpointOptions, withClient } from '../session';
import { warn } from '../warning';

export interface QueryFlags extends EndpointOptions {
  readonly scan?: boolean;
  readonly raw?: boolean;
  readonly index?: string;
  readonly include?: string;
}

export const FLAGS: OptionWords = { scan: 'pass --scan', index: (name) => `pass --index ${name}` };

/**
 * Checks a query before the command connects, and returns the function that opens its collections.
 * @param shape further options of `find`
 */
export function parseWritten(
  name: string,
  condition: string,
  { scan, raw, index, include }: QueryFlags,
  shape: object = {},
): (synod: Client) => Promise<StoredQuery> {
  checkQuoted(condition, 'the condition');
  checkQuoted(include ?? '', '--include');
  exactly(condition, 'the condition', parseQuery);
  const written: WrittenQuery = exactly(include ?? '', '--include', () => parseQuery(condition, include));
  return async (synod) => {
    const open = async (each: string) => [each, await synod.collection(each, undefined, { raw })] as const;
    const [, own] = await open(name);
    const related = new Map(await Promise.all(written.collections.map(open)));
    const { condition: operators, ...relations } = written.bind((each) => related.get(each));
    return (own as StoredCollection).find(operators, { ...shape, ...relations, scan, index });
  };
}

/** Runs work with a client whose errors and warnings advise flags. */
export function withQueryClient(options: EndpointOptions, work: (synod: Client) => Promise<void>): Promise<void> {
  return withClient(options, (synod) => withAdviceIn(FLAGS, work(synod)), {
    warn: (warning, text) => warn(warning, rewordAdvice(text, FLAGS)),
  });
}

/** Parses JSON, and names the value that would be rounded. */
export function exactly<T>(json: string, place: string, parse: (json: string) => T): T {
  try {
    return parse(json);
  } catch (error) {
    if (!(error instanceof SynodError) || error.details.reason !== 'inexact-value') throw error;
    const loss = lossIn(json);
    throw new UsageError(`in ${place}, ${loss === undefined ? '' : `${loss}; `}${error.message}`);
  }
}

/** Within double quotes, a shell replaces `$gt` with nothing. */
export function checkQuoted(json: string, place: string): void {
  if (/[{,]\s*""\s*:/.test(json))
    throw new UsageError(`${place} has an empty name; put it in single quotes, so that the shell keeps each $`);
}
