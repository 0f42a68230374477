#!/usr/bin/env node
await import(process.argv[2] === 'start' ? '../dist/bundle/launch.js' : '../dist/bundle/main.js');
