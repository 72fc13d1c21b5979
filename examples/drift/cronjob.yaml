# Runs one drift check every 15 minutes. The spec is a ConfigMap and the SSH key is a Secret. For the image, see
# docs/how-to/install.md. Both a finding (exit code 2) and an error (1) fail the job.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: quorate-drift
spec:
  schedule: "*/15 * * * *"
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 300
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 3
  jobTemplate:
    spec:
      backoffLimit: 0
      activeDeadlineSeconds: 600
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
              workingDir: /spec
              command: ["quorate", "drift", "-no-color"]
              resources:
                requests:
                  cpu: 50m
                  memory: 64Mi
                limits:
                  memory: 256Mi
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop: ["ALL"]
              volumeMounts:
                - name: spec
                  mountPath: /spec
                  readOnly: true
                # The spec sets `state "local" { path = "/state" }` in its `quorate` block. This volume starts empty
                # each time. To check backups and runs, mount the directory that `apply` writes.
                - name: state
                  mountPath: /state
                - name: ssh
                  mountPath: /home/quorate/.ssh
                  readOnly: true
                - name: tmp
                  mountPath: /tmp
          volumes:
            - name: spec
              configMap:
                name: quorate-spec
            - name: state
              emptyDir: {}
            - name: ssh
              secret:
                secretName: quorate-ssh
                defaultMode: 0440
            - name: tmp
              emptyDir: {}
