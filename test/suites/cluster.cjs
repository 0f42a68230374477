module.exports = require('./suites.cjs').cluster;
