export { checkHolder, CONSOLE, profileOf, type Holder } from './holder';
export { Authority, selfSigned, validFor, type KeyedCertificate, type Profile, type Validity } from './authority';
export { writeCertificate, type CertificateFiles } from './certificate-files';
export { CertsFolder, DAY_MS, LIFETIME_DAYS, type ListedCertificate } from './certs-folder';
