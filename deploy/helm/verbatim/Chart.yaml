apiVersion: v2
name: verbatim
description: A Byzantine fault-tolerant ordering service
type: application
version: 0.7.0
appVersion: 0.7.0
# Pods are numbered from 1, and have their number as a label.
kubeVersion: ">=1.28.0-0"
