import { readFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { checkServerIdentity } from 'node:tls';
import { CertsFolder } from '@synod/certificates';
import { loopbackHost } from '@synod/rpc';
import type { ClusterPlan, ProcessPlan } from './cluster-plan';

/** Readiness in spite of the alarm CORRUPT, because an operator needs a running cluster to clear the alarm. */
const READYZ = '/readyz?exclude=data_corruption';

/** Asks a process over its HTTP port whether it is ready. */
export function isReady({ security, host }: ClusterPlan, { ports }: ProcessPlan): Promise<boolean> {
  return new Promise((resolve) => {
    const target = { host: ownAddress(host?.bind), port: ports.http, path: READYZ, timeout: 2_000, agent: false };
    const request =
      security === undefined
        ? http.get(target)
        : https.get({
            ...target,
            ca: readFileSync(new CertsFolder(security.certsDir).authorityFiles.cert),
            // The certificate names the host as others reach it, which may differ from the address that is called here.
            checkServerIdentity: (called, certificate) => checkServerIdentity(host?.name ?? called, certificate),
          });
    request.on('response', (response) => {
      response.resume();
      resolve(response.statusCode === 200);
    });
    request.on('timeout', () => request.destroy());
    request.on('error', () => resolve(false));
  });
}

/** Returns an address of this machine at which a listener on `bind` answers. */
function ownAddress(bind: string | undefined): string {
  return bind === undefined || bind === '::' || bind === '0.0.0.0' ? loopbackHost() : bind;
}
