import { isUtf8 } from 'node:buffer';
import { readableText } from '@synod/service-kit';

/** String, empty object or array, punctuation, or white space. Numbers and literals lie between the matches. */
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/gs;
/** Depth at which the indentation stops to grow, so that deep nesting cannot make the text huge. */
const DEPTH_MAX = 16;

/**
 * Indents a JSON object or array for display; undefined for any other value. Changes only white space. Printing the parsed value would
 * round large numbers, reorder fields and hide repeated ones.
 */
export function indentedJson(value: Buffer): string | undefined {
  const text = value.toString();
  if (!isUtf8(value) || !isStructure(text)) return undefined;
  let depth = 0;
  const lineBreak = (): string => `\n${'  '.repeat(Math.min(depth, DEPTH_MAX))}`;
  const indented = text.replace(TOKEN, (token) => {
    if (token.startsWith('"')) return token;
    if (token === '{' || token === '[') {
      depth++;
      return token + lineBreak();
    }
    if (token === '}' || token === ']') {
      depth--;
      return lineBreak() + token;
    }
    if (token === ',') return token + lineBreak();
    return token === ':' ? ': ' : token.replace(/\s/g, '');
  });
  return readableText(Buffer.from(indented), '\n\\');
}

/** Indents compact JSON for an editor. Invisible characters become `\uNNNN`, so the text parses to the same value. */
export function editableJson(json: string): string | undefined {
  const escape = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return indentedJson(Buffer.from(json.replace(/[\p{C}\p{Zl}\p{Zp}]/gu, (found) => found.replace(/./gs, escape))));
}

function isStructure(text: string): boolean {
  try {
    const parsed: unknown = JSON.parse(text);
    return typeof parsed === 'object' && parsed !== null;
  } catch {
    return false;
  }
}
