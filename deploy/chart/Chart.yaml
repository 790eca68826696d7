apiVersion: v2
name: turnout
description: Redirects affiliate and vanity links from memory, and records every click
type: application
# scripts/release sets both versions to that of the release.
version: 0.5.0
appVersion: "0.5.0"
# Kubernetes 1.26 is the first version that still sends visitors to a stopping pod while its load balancer does.
kubeVersion: ">=1.26.0-0"
keywords: [redirect, url-shortener, click-tracking, affiliate]
annotations:
  licenses: Apache-2.0
