import { certsDirSetting, countSetting, fileSetting, insecureListenSetting, switchSetting } from '@synod/service-kit';
import * as z from 'zod';
import { opensslCiphers } from '../cipher-suites';
import { defaultIf, etcd, namesSetting } from './schemas';

const cipherSuites = z
  .string({ error: 'names of cipher suites are wanted' })
  .optional()
  .transform((names, context) => {
    try {
      return names ? opensslCiphers(names) : undefined;
    } catch (error) {
      context.addIssue({ code: 'custom', message: (error as Error).message });
      return z.NEVER;
    }
  })
  .describe("cipher suites to allow, in etcd's notation and with commas");

/** Returns a schema that converts etcd's name of a TLS version to that of Node.js. */
function versionSetting(description: string) {
  const version = z
    .enum(['TLS1.2', 'TLS1.3'], { error: 'TLS1.2 or TLS1.3' })
    .transform((name) => (name === 'TLS1.2' ? ('TLSv1.2' as const) : ('TLSv1.3' as const)))
    .describe(description);
  return defaultIf('', version.optional());
}

/** Certificates of a member, and the rules for TLS connections. */
export const TLS_SETTINGS = {
  certsDir: certsDirSetting(),
  insecureListen: insecureListenSetting(),

  certFile: etcd('certFile', fileSetting('certificate of this node for clients, PEM')),
  keyFile: etcd('keyFile', fileSetting('key of --cert-file, PEM')),
  trustedCaFile: etcd('trustedCaFile', fileSetting('certificate authority of the clients, PEM')),
  clientCertAuth: etcd('clientCertAuth', switchSetting('require clients to have a certificate from --trusted-ca-file')),
  peerCertFile: etcd('peerCertFile', fileSetting('certificate of this node for other members, PEM')),
  peerKeyFile: etcd('peerKeyFile', fileSetting('key of --peer-cert-file, PEM')),
  peerTrustedCaFile: etcd('peerTrustedCaFile', fileSetting('certificate authority of the members, PEM')),
  peerClientCertAuth: etcd(
    'peerClientCertAuth',
    switchSetting('require members to have a certificate from --peer-trusted-ca-file'),
  ),
  peerClientCertFile: etcd(
    'peerClientCertFile',
    fileSetting('certificate with which this node connects to other members; default: --peer-cert-file'),
  ),
  peerClientKeyFile: etcd('peerClientKeyFile', fileSetting('key of --peer-client-cert-file, PEM')),

  autoTls: etcd('autoTls', switchSetting('serve clients with a certificate that this node creates')),
  peerAutoTls: etcd('peerAutoTls', switchSetting('serve members with a certificate that this node creates')),
  selfSignedCertValidity: etcd(
    'selfSignedCertValidity',
    defaultIf(
      '0',
      countSetting('years for which a certificate that this node creates is valid', { min: 1, max: 1_000, default: 1 }),
    ),
  ),

  clientCrlFile: etcd('clientCrlFile', fileSetting('list of revoked client certificates')),
  peerCrlFile: etcd('peerCrlFile', fileSetting('list of revoked member certificates')),
  clientCertAllowedHostname: etcd(
    'clientCertAllowedHostname',
    namesSetting('host names, of which a client certificate needs one'),
  ),
  // etcd has this setting only in its configuration file.
  clientCertAllowedCn: namesSetting('common names, of which a client certificate needs one'),
  peerCertAllowedHostname: etcd(
    'peerCertAllowedHostname',
    namesSetting('host names, of which a member certificate needs one'),
  ),
  peerCertAllowedCn: etcd('peerCertAllowedCn', namesSetting('common names, of which a member certificate needs one')),
  cipherSuites: etcd('cipherSuites', cipherSuites),
  tlsMinVersion: etcd('tlsMinVersion', versionSetting('oldest version of TLS: TLS1.2 or TLS1.3; default: TLS1.2')),
  tlsMaxVersion: etcd(
    'tlsMaxVersion',
    versionSetting('newest version of TLS; default: TLS1.3, or TLS1.2 if all --cipher-suites belong to TLS 1.2'),
  ),
};
