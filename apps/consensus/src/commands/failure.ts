import type { BarrierResult, ChangeResult, ProposeResult } from '@synod/groups';
import { SynodError } from '@synod/runtime';

/** Failed result of a proposal, a read barrier or a membership change. */
export type Unsettled = Exclude<
  ProposeResult<unknown> | BarrierResult | ChangeResult,
  { readonly kind: 'applied' | 'ready' | 'changed' | 'conflict' }
>;

/** Converts a failed result to an error. The error kind distinguishes a definite failure from an unknown outcome. */
export function failure(result: Unsettled): SynodError {
  switch (result.kind) {
    case 'not-leader': {
      const details = result.leader === undefined ? {} : { hint: result.leader };
      return new SynodError('not-leader', 'this member does not lead the coordination service', details);
    }
    case 'overloaded':
      return new SynodError('overloaded', 'too many requests wait to be replicated');
    case 'unknown':
      return new SynodError('outcome-unknown', 'leadership was lost after the request was proposed');
  }
}
