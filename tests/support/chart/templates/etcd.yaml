{{- $name := .Release.Name }}
{{- $domain := printf "%s.%s.svc.cluster.local" $name .Release.Namespace }}
{{- $peers := list }}
{{- range until (int .Values.replicaCount) }}
{{- $peers = append $peers (printf "%s-%d=http://%s-%d.%s:2380" $name . $name . $domain) }}
{{- end }}
apiVersion: v1
kind: Service
metadata: {name: {{ $name }}}
spec: {clusterIP: None, publishNotReadyAddresses: true, selector: {app: {{ $name }}}, ports: [{port: 2380}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: {{ $name }}}
spec:
  serviceName: {{ $name }}
  replicas: {{ .Values.replicaCount }}
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  selector: {matchLabels: {app: {{ $name }}}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  template:
    metadata: {labels: {app: {{ $name }}}}
    spec:
      nodeSelector: {kubernetes.io/hostname: h1}
      securityContext: {{ omit .Values.podSecurityContext "enabled" | toJson }}
      containers:
        - name: etcd
          image: {{ .Values.image.registry }}/{{ .Values.image.repository }}:{{ .Values.image.tag }}
          {{- with .Values.command }}
          command: {{ toJson . }}
          {{- end }}
          # Only the image names the user.
          securityContext: {runAsNonRoot: true, readOnlyRootFilesystem: true}
          resources: {requests: {cpu: 10m}}
          volumeMounts: [{name: data, mountPath: /bitnami/etcd}]
          env:
            - {name: ETCD_ON_K8S, value: "yes"}
            - {name: ETCD_DISASTER_RECOVERY, value: {{ .Values.takesSnapshots | default "no" | quote }}}
            - {name: ETCD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: ETCD_ROOT_PASSWORD, valueFrom: {secretKeyRef: {name: kv-password, key: root}}}
            - {name: ETCD_BCRYPT_COST, value: "4"}
            - {name: ETCD_DATA_DIR, value: /bitnami/etcd/data}
            - {name: ETCD_LISTEN_CLIENT_URLS, value: "http://0.0.0.0:2379"}
            - {name: ETCD_LISTEN_PEER_URLS, value: "http://0.0.0.0:2380"}
            - {name: ETCD_ADVERTISE_CLIENT_URLS, value: "http://$(ETCD_NAME).{{ $domain }}:2379"}
            - {name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "http://$(ETCD_NAME).{{ $domain }}:2380"}
            - {name: ETCD_INITIAL_CLUSTER, value: "{{ join "," $peers }}"}
            - {name: ETCD_INITIAL_CLUSTER_STATE, value: {{ ternary "new" "existing" .Release.IsInstall }}}
          {{- with .Values.customReadinessProbe }}
          readinessProbe: {{ toJson . }}
          {{- else }}
          readinessProbe:
            exec: {command: [/opt/bitnami/scripts/etcd/healthcheck.sh]}
            initialDelaySeconds: 2
            periodSeconds: 3
            timeoutSeconds: 10
          {{- end }}
          {{- if .Values.removeMemberOnContainerTermination }}
          lifecycle: {preStop: {exec: {command: [/opt/bitnami/scripts/etcd/prestop.sh]}}}
          {{- end }}
