# Cell 0 of `quorate cluster init --cells 2`. Give it to Helm after the values of the region.
copies: { remote: 'store:quorate/main-c0', flags: --cell 0 }
plan: { flags: --cluster main-c0 --growth 10%/month }
