import { CLIENT_METHODS, type ClientService, type MethodRule } from '@synod/messages';

/** Methods of a member's client port, with the permission that each needs under etcd's users. */
export const MEMBER_METHODS = Object.entries(CLIENT_METHODS).flatMap(([service, rules]) =>
  Object.entries<MethodRule>(rules).flatMap(([method, { etcdAccess: rule }]) =>
    rule === undefined ? [] : [{ service: service as ClientService, method, rule }],
  ),
);
