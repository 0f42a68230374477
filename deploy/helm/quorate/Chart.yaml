apiVersion: v2
name: quorate
description: A Quorate cluster, the replicated task queue and key-value store for fleets of agents
type: application
version: 1.4.0
appVersion: 1.4.0
