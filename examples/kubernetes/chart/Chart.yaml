apiVersion: v2
name: crema
description: A strongly consistent, sharded, in-memory key-value store and cache
type: application
version: 0.10.0
appVersion: 0.10.0
# The spread constraints of the Deployment use matchLabelKeys.
kubeVersion: ">=1.27.0-0"
