import type { cardAnswer } from '../../contract/answers/a2a.ts';
import type { ViewOf } from '../../contract/view.ts';
import { withoutBuiltIn } from '../../core/steps.ts';
import type { NodeService } from '../../node/service.ts';

/** The version of A2A that this endpoint speaks. */
export const a2aVersion = '1.0';

/** Limit of the skills on the card, which anyone may ask for. */
const maxSkills = 500;

/** A2A requires a skill, so a card without capabilities has this one. A message that names it is like one without. */
export const anySkill = 'quorate:any';
const anyWork = { id: anySkill, name: 'Any work', description: 'Waits in the queue for any agent', tags: ['queue'] };

const security = {
  securitySchemes: { token: { httpAuthSecurityScheme: { scheme: 'Bearer', description: 'A token of `quorate token create`' } } },
  securityRequirements: [{ schemes: { token: { list: [] } } }],
};

/** One card for the whole cluster, from this node's state. It needs no token, so it names no agent. */
export function agentCard(node: NodeService, origin: string, asksTokens: boolean): ViewOf<typeof cardAnswer> {
  const capabilities: string[] = [];
  for (const capability of node.state().registry.upCapabilities()) if (capabilities.push(capability) === maxSkills) break;
  const skills = withoutBuiltIn(capabilities)
    .toSorted()
    .map((id) => ({ id, name: id, description: `Work for an agent with the capability ${id}`, tags: [id] }));
  return {
    name: 'Quorate',
    description: 'A queue in front of a swarm of agents. Put the id of a skill into metadata.skill, and follow the task with GetTask.',
    version: node.status().version,
    supportedInterfaces: [{ url: `${origin}/a2a`, protocolBinding: 'JSONRPC', protocolVersion: a2aVersion }],
    capabilities: { streaming: false, pushNotifications: false, extendedAgentCard: false },
    ...(asksTokens ? security : {}),
    defaultInputModes: ['text/plain', 'application/json'],
    defaultOutputModes: ['text/plain', 'application/json'],
    skills: skills.length === 0 ? [anyWork] : skills,
  };
}
