// The program of a `SchemaThread`.
import { parentPort } from 'node:worker_threads';
import { flawOfResult } from '../../json-schema/schema-check.ts';
import type { ResultToCheck } from './result-gate.ts';

parentPort?.on('message', ({ schema, result }: ResultToCheck) => parentPort?.postMessage(flawOfResult(schema, result), []));
