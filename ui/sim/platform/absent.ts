/**
 * Stands for something of Node that the simulator imports with the production code, and never calls. A call is also
 * reported to the page, because the caller may catch the error and go on to another run than Node's.
 */
export const absent = (name: string) =>
  function refuse(): never {
    const error = new Error(`this run needs ${name} of Node, which the page doesn't have`);
    reportError(error);
    throw error;
  };
