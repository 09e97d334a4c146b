import type { Doctor } from '@synod/console';
import { collect } from './collect';
import { diagnosisOf } from './diagnosis';
import { redacted, secretsIn } from './redaction';

/** Examines a cluster for a visitor of the console. Reads no log file and no user's certificate, because they are not the visitor's. */
export const consoleDoctor: Doctor = async ({ endpoints, tls, tunnel = false }, { token, isRoot }, silent) => {
  const target = { endpoints, tunnel, ...(tls && { tls }), ...(token !== undefined && { credentials: { token } }) };
  const expected = silent.map(({ service, nodeId, address }) => ({ service, nodeId, ...(address && { address }) }));
  const facts = await collect(target, undefined, { probes: false, pages: false, asRoot: isRoot, expected });
  const { findings, notChecked } = diagnosisOf(facts);
  return redacted({ findings, notChecked }, [token ?? '', ...secretsIn(process.env)]);
};
