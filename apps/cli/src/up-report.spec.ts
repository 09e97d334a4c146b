import { summaryOf, type ReadyCluster } from './up-report';

const CLUSTER: ReadyCluster = {
  ready: true,
  consensus: ['127.0.0.1:2379'],
  storage: ['127.0.0.1:2500', '127.0.0.1:2501'],
  coordinators: ['127.0.0.1:2700'],
  masters: ['127.0.0.1:2800'],
  workers: ['127.0.0.1:2900'],
  console: 'http://127.0.0.1:3380/',
  consoleLink: 'http://127.0.0.1:3380/#key=k',
  processes: [],
};

describe('the summary of synod up', () => {
  it('names no endpoints for a cluster on the default ports, because commands find it', () => {
    const text = summaryOf(CLUSTER, '/data', {});
    expect(text).toContain('\n  storage-shard     127.0.0.1:2500 127.0.0.1:2501\n');
    expect(text).toContain('\n  http://127.0.0.1:3380/#key=k\n');
    expect(text).not.toContain('SYNOD_ENDPOINTS');
  });

  it('quotes the certificate folder of a secure cluster for the shell', () => {
    const text = summaryOf({ ...CLUSTER, certsDir: "/ann's data/certs" }, '/data', {});
    expect(text).toContain("export SYNOD_CERTS_DIR='/ann'\\''s data/certs'\n");
    expect(text).toContain('grpcurl --cacert "$SYNOD_CERTS_DIR"/ca.pem');
  });

  it('is coloured only on a terminal with colours', () => {
    const coloured = (stream: object): boolean => summaryOf(CLUSTER, '/data', stream).includes('\u001b[');
    expect(coloured({ isTTY: true, hasColors: () => true })).toBe(true);
    expect(coloured({ isTTY: true, hasColors: () => false })).toBe(false);
    expect(coloured({})).toBe(false);
  });
});
