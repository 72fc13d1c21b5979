# Checks the fleet for drift in four shards, which store their results in S3 for `quorate drift -collect`.
apiVersion: batch/v1
kind: Job
metadata:
  name: quorate-sweep
spec:
  completionMode: Indexed
  # The same number as in -shard below.
  completions: 4
  parallelism: 4
  activeDeadlineSeconds: 1800
  ttlSecondsAfterFinished: 86400
  # A shard that fails does not stop the others. It is retried once, unless it only found drift (exit code 2).
  backoffLimitPerIndex: 1
  podFailurePolicy:
    rules:
      - action: FailIndex
        onExitCodes: { operator: In, values: [2] }
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: drift
          image: registry.example/quorate:0.5.0
          args: ["drift", "-shard=$(JOB_COMPLETION_INDEX)/4", "-sweep=$(JOB_UID)"]
          env:
            - name: JOB_UID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['batch.kubernetes.io/controller-uid']
            - name: QUORATE_VAR_cache_dir
              value: /tmp/quorate
          envFrom:
            - secretRef:
                name: quorate-s3
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
            limits:
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          volumeMounts:
            - name: spec
              mountPath: /spec
              readOnly: true
            - name: ssh
              mountPath: /home/quorate/.ssh
              readOnly: true
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: spec
          configMap:
            name: quorate-spec
        - name: ssh
          secret:
            secretName: quorate-ssh
            defaultMode: 0440
        - name: tmp
          emptyDir: {}
