/**
 * Release of etcd whose API this service implements. Clients use this version to decide which features they can use. For example,
 * RequestWatchProgress needs 3.5.13.
 */
export const ETCD_API_VERSION = '3.6.0';
