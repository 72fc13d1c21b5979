# Backs up the etcd of a StatefulSet every hour, and defragments it at night if that is due. See docs/how-to/kubernetes-jobs.md.
# Put the names of your StatefulSet, its pods and its Secrets into the Role.
apiVersion: v1
kind: List
items:
  - apiVersion: v1
    kind: ServiceAccount
    metadata:
      name: quorate-jobs

  - apiVersion: rbac.authorization.k8s.io/v1
    kind: Role
    metadata:
      name: quorate-jobs
    rules:
      - { apiGroups: [apps], resources: [statefulsets], verbs: [get], resourceNames: [kv] }
      - { apiGroups: [""], resources: [pods, pods/log], verbs: [get], resourceNames: &pods [kv-0, kv-1, kv-2] }
      - { apiGroups: [""], resources: [pods/portforward], verbs: [get, create], resourceNames: *pods }
      # Those with etcd's certificates, password or options. `quorate import` lists the Secrets.
      - { apiGroups: [""], resources: [secrets, configmaps], verbs: [get], resourceNames: [kv-tls, kv-password] }

  - apiVersion: rbac.authorization.k8s.io/v1
    kind: RoleBinding
    metadata:
      name: quorate-jobs
    roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: quorate-jobs }
    subjects:
      - { kind: ServiceAccount, name: quorate-jobs }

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
              serviceAccountName: quorate-jobs
              securityContext:
                runAsNonRoot: true
                runAsUser: 65532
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
              volumes:
                - name: spec
                  configMap: { name: quorate-jobs }
                - name: tmp
                  emptyDir: {}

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
