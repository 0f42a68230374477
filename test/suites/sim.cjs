module.exports = require('./suites.cjs').sim;
