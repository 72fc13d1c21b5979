# A StatefulSet $name of three members of $version, which speak $scheme, with its Service.
def host(pod): "\(pod).\($name).\($namespace).svc.cluster.local";
def pods: range(3) | "\($name)-\(.)";

def container: {
  name: "etcd",
  image: "10.77.0.1:5000/etcd:\($version)-0",
  command: ["etcd"],
  args: [
    "--name=$(POD)",
    "--data-dir=/data/etcd",
    "--listen-peer-urls=\($scheme)://0.0.0.0:2380",
    "--listen-client-urls=\($scheme)://0.0.0.0:2379",
    "--listen-metrics-urls=http://0.0.0.0:2381",
    "--advertise-client-urls=\($scheme)://\(host("$(POD)")):2379",
    "--initial-advertise-peer-urls=\($scheme)://\(host("$(POD)")):2380",
    "--initial-cluster=\([pods | "\(.)=\($scheme)://\(host(.)):2380"] | join(","))"
  ],
  env: [{name: "POD", valueFrom: {fieldRef: {fieldPath: "metadata.name"}}}],
  # Without a request, a member gets almost no processor time on a busy node.
  resources: {requests: {cpu: "100m"}},
  readinessProbe: {httpGet: {path: "/health", port: 2381}, periodSeconds: 1, timeoutSeconds: 10},
  volumeMounts: [{name: "data", mountPath: "/data"}]
};

def stateful_set: {
  apiVersion: "apps/v1", kind: "StatefulSet", metadata: {name: $name},
  spec: {
    serviceName: $name, replicas: 3, podManagementPolicy: "Parallel",
    selector: {matchLabels: {app: $name}},
    template: {metadata: {labels: {app: $name}}, spec: {terminationGracePeriodSeconds: 10, containers: [container]}},
    volumeClaimTemplates: [{metadata: {name: "data"}, spec: {accessModes: ["ReadWriteOnce"], resources: {requests: {storage: "200Mi"}}}}]
  }
};

def service: {
  apiVersion: "v1", kind: "Service", metadata: {name: $name},
  spec: {clusterIP: "None", publishNotReadyAddresses: true, selector: {app: $name}, ports: [{port: 2380}]}
};

def with_tls: .spec.template.spec |= (
  .volumes = [{name: "tls", secret: {secretName: "kv-tls"}}]
  | .containers[0].volumeMounts += [{name: "tls", mountPath: "/tls/"}]
  | .containers[0].env += [
      "ETCD_", "ETCD_PEER_" |
      {name: "\(.)CERT_FILE", value: "/tls/tls.crt"}, {name: "\(.)KEY_FILE", value: "/tls/tls.key"},
      {name: "\(.)TRUSTED_CA_FILE", value: "/tls/ca.crt"}, {name: "\(.)CLIENT_CERT_AUTH", value: "true"}
    ]
);

{
  apiVersion: "v1", kind: "List",
  items: [(stateful_set | if $scheme == "https" then with_tls else . end), service]
}
