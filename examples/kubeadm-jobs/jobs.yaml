# Backs up kubeadm's etcd every hour, and defragments it at night if that is due. See docs/how-to/kubernetes-jobs.md.
# The pods have no rights in Kubernetes. They read the client certificate that kubeadm keeps on each control-plane node.
apiVersion: v1
kind: List
items:
  - apiVersion: batch/v1
    kind: CronJob
    metadata:
      name: quorate-backup
    spec:
      schedule: "7 * * * *"
      concurrencyPolicy: Forbid
      startingDeadlineSeconds: 1800
      jobTemplate:
        spec:
          backoffLimit: 1
          activeDeadlineSeconds: 3000
          template:
            spec: &pod
              restartPolicy: Never
              automountServiceAccountToken: false
              nodeSelector:
                node-role.kubernetes.io/control-plane: ""
              tolerations:
                - { key: node-role.kubernetes.io/control-plane, effect: NoSchedule }
              securityContext:
                # Only root can read the certificate's key.
                runAsUser: 0
                seccompProfile: { type: RuntimeDefault }
              containers:
                - &container
                  name: quorate
                  image: registry.example/quorate:0.5.0
                  args: ["backup", "-lock-timeout=30m"]
                  env:
                    - { name: QUORATE_VAR_scratch_dir, value: /tmp/quorate }
                  envFrom:
                    - secretRef: { name: quorate-jobs }
                  resources:
                    # The test restore is an etcd with all your data, so there is no limit.
                    requests: { cpu: 100m, memory: 256Mi }
                  securityContext:
                    allowPrivilegeEscalation: false
                    readOnlyRootFilesystem: true
                    capabilities: { drop: ["ALL"] }
                  volumeMounts:
                    - { name: spec, mountPath: /spec, readOnly: true }
                    - { name: tmp, mountPath: /tmp }
                    - { name: ca, mountPath: /pki/ca.crt, readOnly: true }
                    - { name: cert, mountPath: /pki/client.crt, readOnly: true }
                    - { name: key, mountPath: /pki/client.key, readOnly: true }
              volumes:
                - name: spec
                  configMap: { name: quorate-jobs }
                - name: tmp
                  emptyDir: {}
                # Not the whole directory, which also has the CA's key.
                - name: ca
                  hostPath: { path: /etc/kubernetes/pki/etcd/ca.crt, type: File }
                - name: cert
                  hostPath: { path: /etc/kubernetes/pki/etcd/healthcheck-client.crt, type: File }
                - name: key
                  hostPath: { path: /etc/kubernetes/pki/etcd/healthcheck-client.key, type: File }

  - apiVersion: batch/v1
    kind: CronJob
    metadata:
      name: quorate-defrag
    spec:
      schedule: "37 2 * * *"
      concurrencyPolicy: Forbid
      startingDeadlineSeconds: 1800
      jobTemplate:
        spec:
          backoffLimit: 0
          activeDeadlineSeconds: 7200
          template:
            spec:
              <<: *pod
              containers:
                - <<: *container
                  args: ["maintain", "-auto-approve", "-lock-timeout=30m"]
