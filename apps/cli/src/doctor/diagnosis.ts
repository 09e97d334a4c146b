import { type AgedBackup, isOnAny } from '@synod/metadata';
import { backupHints, backupText } from '../store/backups';
import { colorsOf, type TextStream } from '../terminal';
import { countText } from '../units';
import { CALLER_RULES } from './caller-rules';
import { CLUSTER_RULES } from './cluster-rules';
import { excessRights } from './excess-rights';
import type { Facts, Finding } from './facts';
import { GROWTH_RULES } from './growth-rules';
import { NODE_RULES } from './node-rules';

/** Applies all rules. Returns the problems first, then the warnings. */
export function diagnose(facts: Facts): Finding[] {
  // A sick node misses an examination now and then. The finding about its machine names the cause.
  const nodes = facts.nodes.map((node) =>
    isOnAny(facts.sickMachines ?? [], node) ? { ...node, down: undefined, notReady: undefined } : node,
  );
  const findings = [
    ...CLUSTER_RULES.flatMap((rule) => rule(facts)),
    ...CALLER_RULES.flatMap((rule) => rule(facts)),
    ...NODE_RULES.flatMap((rule) => nodes.flatMap((node) => rule(node, facts) ?? [])),
    ...GROWTH_RULES.flatMap((rule) => rule(facts) ?? []),
    ...excessRights(facts),
  ];
  return (['problem', 'warning'] as const).flatMap((level) => findings.filter(({ severity }) => severity === level));
}

/** Returns sentences that describe the facts that could not be collected. Nodes with the same missing fact and reason share a sentence. */
export function gapsOf({ gaps }: Facts): string[] {
  const nodesByGap = new Map<string, string[]>();
  for (const { nodeId, what, reason } of gaps) {
    const gap = `${what} of NODES: ${reason}`;
    nodesByGap.set(gap, [...(nodesByGap.get(gap) ?? []), nodeId]);
  }
  return [...nodesByGap].map(([gap, nodes]) => gap.replace('NODES', () => nodes.sort().join(', '))).sort();
}

export interface Diagnosis {
  readonly nodes: { readonly known: number; readonly answering: number };
  readonly findings: readonly Finding[];
  readonly notChecked: readonly string[];
  readonly backups: readonly AgedBackup[];
  readonly hints: readonly string[];
}

export function diagnosisOf(facts: Facts): Diagnosis {
  const answering = facts.nodes.filter(({ down, outOfReach }) => (down ?? outOfReach) === undefined).length;
  const { coordination, backups } = facts;
  const hints =
    coordination.state === 'available' && backups !== undefined ? backupHints(coordination.store, backups) : [];
  return {
    nodes: { known: facts.nodes.length, answering },
    findings: diagnose(facts),
    notChecked: gapsOf(facts),
    backups: backups ?? [],
    hints,
  };
}

export function diagnosisText({ nodes, findings, notChecked, backups, hints }: Diagnosis, stream: TextStream): string {
  const { dim, green, red, yellow } = colorsOf(stream);
  // Nodes supply parts of the texts, and must not control the terminal.
  const plain = (text: string): string => text.replaceAll(/\p{Cc}+/gu, ' ');
  const label = { problem: red('problem'), warning: yellow('warning') };
  const paragraphs = findings.map(
    ({ severity, what, advice }) => `${label[severity]}  ${plain(what)}\n         ${dim(plain(advice))}\n`,
  );
  if (notChecked.length > 0) paragraphs.push(notChecked.map((gap) => `not checked: ${plain(gap)}\n`).join(''));
  const notes = [
    ...backups.filter(({ behind }) => !behind).map((backup) => `backup: ${backupText(backup)}`),
    ...hints.map((hint) => `hint: ${hint}`),
  ];
  if (notes.length > 0) paragraphs.push(notes.map((note) => `${plain(note)}\n`).join(''));
  const verdict = findings.length === 0 ? ` ${green('Nothing wrong was found.')}` : '';
  if (nodes.known > 0) paragraphs.push(`${nodes.answering} of ${countText(nodes.known, 'node')} answered.${verdict}\n`);
  return paragraphs.join('\n');
}
