/** One measured number. */
export interface Figure {
  readonly what: string;
  readonly value: number;
  readonly unit: string;
  readonly target?: string | undefined;
  readonly note?: string | undefined;
}

export type ReportFigure = (figure: Figure) => void;
