apiVersion: v2
name: devflow
description: DevFlow Code, a git forge and package registry on its own replicated storage
type: application
version: 1.1.0
appVersion: "1.1.0"
kubeVersion: ">=1.27.0-0"
