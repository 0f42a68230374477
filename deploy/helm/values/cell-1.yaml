# Cell 1 of `quorate cluster init --cells 2`. Give it to Helm after the values of the region.
copies: { remote: 'store:quorate/main-c1', flags: --cell 1 }
plan: { flags: --cluster main-c1 --growth 10%/month }

# Every node takes every request, so the name for clients leads to cell 0. New pods of this cell need a member of it.
service: { type: ClusterIP, annotations: null }
join: { url: '' }
