apiVersion: v2
name: kontiki
description: A Kafka-compatible distributed log. No operator, no custom resources, no RBAC permissions.
type: application
version: 0.7.0
appVersion: 0.7.0
kubeVersion: ">=1.28.0-0"
keywords: [kafka, log, streaming]
