apiVersion: v2
name: braid
description: Braid, a message broker for Kafka clients, with etcd for its metadata
version: 0.7.0
appVersion: 0.7.0
kubeVersion: ">=1.28.0-0"  # node.id comes from the label apps.kubernetes.io/pod-index
