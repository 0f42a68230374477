import * as z from 'zod';
import { mcpAnswers } from '../../contract/answers/mcp.ts';
import type { NodeService } from '../../node/service.ts';
import type { Access } from '../callers.ts';
import type { McpPort } from '../mcp/mcp-port.ts';
import { route, type Route } from '../route.ts';

/** `routes` are those that the tools use. */
export function mcpRoute(node: NodeService, routes: readonly Route[], access: Access): Route {
  let port: Promise<McpPort> | undefined;
  return route({
    method: 'POST',
    path: '/mcp',
    cell: 'own',
    needs: 'token',
    summary: 'The Model Context Protocol, for AI agents. Each tool needs the scopes of the requests that it makes',
    isWait: true,
    isStream: true,
    query: z.strictObject({ tools: z.string().max(1024).optional().describe('comma-separated: all, core, or names of tools') }),
    body: z.unknown().describe('A request or notification of JSON-RPC'),
    answers: mcpAnswers,
    handle: async ({ query: { tools }, body, ...request }) => {
      // Loaded here, because most nodes never need it.
      port ??= import('../mcp/mcp-port.ts').then(({ McpPort }) => new McpPort(node, routes, access));
      return (await port).answer(body, tools, request);
    },
  });
}
