image: {registry: "10.77.0.1:5000", repository: bitnami/etcd}
replicaCount: 3
removeMemberOnContainerTermination: true
podSecurityContext: {fsGroup: 1001}
