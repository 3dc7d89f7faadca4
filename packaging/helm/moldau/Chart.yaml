# docs/operating/containers.md#kubernetes says how to use this chart, and how it is tested.
apiVersion: v2
name: moldau
description: Kafka-compatible broker in C++, one binary
type: application
version: 0.22.0
appVersion: 0.22.0
# The node id comes from the label apps.kubernetes.io/pod-index.
kubeVersion: ">=1.28.0-0"
