// Cells that the tables of `synod top` and `synod usage` share.
import type { Labels } from '@synod/accounts';
import { escapeBytes } from '../format';

const OTHERS = '(others)';

export function dataText({ kind, name }: Partial<Pick<Labels, 'kind' | 'name'>>): string {
  if (kind === null) return OTHERS;
  return name === '' ? `${kind}` : `${kind} ${labelText(name)}`;
}

export function labelText(label: string | null | undefined): string {
  return label === null ? OTHERS : escapeBytes(Buffer.from(label || '-'));
}

export function numberText(count: number): string {
  if (count < 100_000) return String(count);
  return count < 10_000_000 ? `${Math.round(count / 1_000)}k` : `${Math.round(count / 1_000_000)}M`;
}
