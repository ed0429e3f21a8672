apiVersion: v2
name: lockd
description: A distributed lock service with fencing tokens
type: application
version: 0.9.0-dev
appVersion: 0.9.0-dev
# The label apps.kubernetes.io/pod-index, which gives a member its ID, is set from 1.28 on.
kubeVersion: ">=1.28.0-0"
