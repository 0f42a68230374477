apiVersion: v2
name: quorate
description: A Quorate cluster, the replicated task queue and key-value store for fleets of agents
type: application
version: 2.0.0
appVersion: 2.0.0
