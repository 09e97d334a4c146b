import { readFileSync } from 'node:fs';
import { S3Error } from './s3-error';

export type Profile = ReadonlyMap<string, string>;

/**
 * Returns the settings of a profile in one of the INI files of the AWS tools, or undefined if there is no such profile. Settings that are
 * indented below `s3 =` win over the others, and those below another service are left out.
 */
export function readProfile(file: string, name: string): Profile | undefined {
  const [general, forS3] = [new Map<string, string>(), new Map<string, string>()];
  let [found, inside] = [false, false];
  let parent: { readonly key: string; readonly indent: number } | undefined;
  for (const line of readText(file).split(/[\r\n]+/)) {
    const section = /^\s*\[\s*(?:profile\s+)?(["']?)(.*?)\1\s*\]/.exec(line);
    if (section) [inside, parent] = [section[2] === name, undefined];
    found ||= inside;
    const [, spaces = '', given, value] = /^(\s*)([\w.-]+)\s*[=:]\s*(\S+)?/.exec(line) ?? [];
    if (!inside || given === undefined) continue;
    const key = given.toLowerCase();
    if (parent !== undefined && spaces.length > parent.indent) {
      if (parent.key === 's3' && value !== undefined) forS3.set(key, value);
      continue;
    }
    parent = value === undefined ? { key, indent: spaces.length } : undefined;
    if (value !== undefined) general.set(key, value);
  }
  return found ? new Map([...general, ...forS3]) : undefined;
}

function readText(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return '';
    throw new S3Error('failed-precondition', `cannot read the S3 settings in ${file} (${code})`);
  }
}
