import type { Printer } from '../cli/output.ts';
import type { Session } from '../cli/session.ts';
import { type ClusterSurvey, surveyCluster, surveyWhenSettled, type Vantage } from './cluster-survey.ts';
import { type Departure, type Tolerance, toleranceIn, warningsOf } from './consequences.ts';

export const vantageOf = ({ http, settings, context }: Session): Vantage => ({ http, tls: settings.tls, signal: context.interrupt });

export function warnOf(departure: Departure, survey: ClusterSurvey | undefined, printer: Printer): void {
  for (const warning of survey === undefined ? [] : warningsOf(survey, departure)) printer.note(warning);
}

/** The cluster's tolerance once its voters are chosen; undefined if it doesn't tell. `gone` was just removed. */
export async function toleranceNow(vantage: Vantage, gone?: string): Promise<Tolerance | undefined> {
  const survey = await surveyWhenSettled(vantage, gone);
  return survey && toleranceIn(survey);
}

/** Prints the outcome of a command, and then what the cluster tolerates. */
export function printOutcome(printer: Printer, facts: object, text: string, tolerance: Tolerance | undefined): void {
  printer.value({ ...facts, machineTolerance: tolerance?.machineTolerance }, () => text);
  if (tolerance !== undefined) printer.note(tolerance.text);
}

/** Says beforehand what a removal stops. */
export async function announce(departure: Departure, session: Session): Promise<void> {
  warnOf(departure, await surveyCluster(vantageOf(session)), session.printer);
}
