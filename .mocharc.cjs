module.exports = require('./test/suites/suites.cjs').unit;
