import { defineTask } from 'quorate';
import * as z from 'zod';

const Name = z.string().regex(/^\w+$/);
const Service = z.object({ service: Name });
const Finding = z.object({ service: Name, errors: z.number() });
const Incident = z.object({ services: z.array(Name).min(1) });
const Report = z.object({ culprit: Name, outcome: z.string() });

export const investigate = defineTask({ type: 'investigate', payload: Incident, result: Report });
export const readLogs = defineTask({ type: 'read-logs', requires: ['logs'], payload: Service, result: Finding });
export const rollBack = defineTask({ type: 'roll-back', requires: ['deploy'], payload: Service });
