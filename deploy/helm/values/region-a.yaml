# Region a of `quorate cluster init --regions a=3,b=3,c=2 --domain nodes.example.org -o k8s-secret`. See docs/deploy.md.
# Two voters and a spare.
replicas: 3
region: a
domain: nodes.example.org
join: { url: 'https://quorate.example.org:7401', role: spare }
allowedHosts: [quorate.example.org]

env:
  # Lets the members certify autopilot's exchanges without a person. For the risk, see docs/deploy.md, "Autopilot".
  QUORATE_VOTES_AUTO_APPROVE: autopilot

service:
  type: LoadBalancer
  # One health-checked record for this region. The last three are for Route 53; other providers have their own.
  annotations:
    external-dns.kubernetes.io/hostname: quorate.example.org
    external-dns.kubernetes.io/ttl: '30'
    external-dns.kubernetes.io/set-identifier: a
    external-dns.kubernetes.io/aws-region: eu-west-1
    # A check of HTTPS GET /readyz on port 7401 of this load balancer.
    external-dns.kubernetes.io/aws-health-check-id: ID-OF-THE-CHECK
    # The same for ExternalDNS before 0.22.
    external-dns.alpha.kubernetes.io/hostname: quorate.example.org
    external-dns.alpha.kubernetes.io/ttl: '30'
    external-dns.alpha.kubernetes.io/set-identifier: a
    external-dns.alpha.kubernetes.io/aws-region: eu-west-1
    external-dns.alpha.kubernetes.io/aws-health-check-id: ID-OF-THE-CHECK

probe: { enabled: true }
