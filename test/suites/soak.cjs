module.exports = require('./suites.cjs').soak;
