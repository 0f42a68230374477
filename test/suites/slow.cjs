module.exports = require('./suites.cjs').slow;
