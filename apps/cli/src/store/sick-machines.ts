import type { SickMachine, Symptom } from '@synod/metadata';
import { escapeBytes } from '../format';

const SYMPTOMS: Readonly<Record<Symptom, { readonly text: string; readonly advice: string }>> = {
  'loses-packets': {
    text: 'loses packets',
    advice: 'Check its network card, its cable and its port of the switch, and whether its link is saturated.',
  },
  stalls: {
    text: 'keeps stalling',
    advice: 'Look for swapping, a limit on processor time, or a host that pauses its virtual machines.',
  },
  'comes-and-goes': {
    text: 'comes and goes',
    advice: 'Read its log for restarts. If there are none, check its network.',
  },
};

/** Describes a sick machine for a terminal, as in `the machine 10.0.0.2 (consensus-2, storage-shard-2) loses packets`. */
export function sicknessText({ host, nodes, symptom }: SickMachine): string {
  const names = nodes.map(({ nodeId }) => nodeId).join(', ');
  const subject = host === undefined ? `the node ${names}` : `the machine ${host} (${names})`;
  return escapeBytes(Buffer.from(`${subject} ${SYMPTOMS[symptom].text}`));
}

export function sicknessAdvice({ symptom }: SickMachine): string {
  return SYMPTOMS[symptom].advice;
}

export function cordonText(cordoned: readonly string[]): string {
  return `${escapeBytes(Buffer.from(cordoned.join(', ')))} ${cordoned.length === 1 ? 'is' : 'are'} cordoned`;
}
