import type { rpcAnswer } from '../../contract/answers/a2a.ts';
import type { ViewOf } from '../../contract/view.ts';

/** The errors of JSON-RPC and of A2A, by the reason that the specification gives them. */
const codes = {
  PARSE_ERROR: -32_700,
  INVALID_REQUEST: -32_600,
  METHOD_NOT_FOUND: -32_601,
  INVALID_PARAMS: -32_602,
  TASK_NOT_FOUND: -32_001,
  TASK_NOT_CANCELABLE: -32_002,
  PUSH_NOTIFICATION_NOT_SUPPORTED: -32_003,
  UNSUPPORTED_OPERATION: -32_004,
  VERSION_NOT_SUPPORTED: -32_009,
} as const;

/** A request that A2A answers with an error in a response of status 200. */
export class A2aError extends Error {
  readonly reason: keyof typeof codes;

  constructor(reason: keyof typeof codes, message: string) {
    super(message);
    this.reason = reason;
  }

  responseTo(id: string | number | null): ViewOf<typeof rpcAnswer> {
    const { reason, message } = this;
    const data = [{ '@type': 'type.googleapis.com/google.rpc.ErrorInfo', reason, domain: 'a2a-protocol.org' }];
    return { jsonrpc: '2.0', id, error: { code: codes[reason], message, data } };
  }
}
