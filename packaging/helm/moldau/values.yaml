image:
  repository: moldau  # Push the image to your registry, and name it here.
  tag: ""             # The default is the chart's version.
  pullPolicy: IfNotPresent
  pullSecrets: []

# Every pod is a broker. After raising this from 1 or 2: moldau cluster replicate --execute
# Before lowering it, see docs/operating/containers.md#grow-and-shrink.
replicas: 3
# The first so many pods also vote in the metadata quorum, at most all.
voters: 3
# From moldau storage random-uuid. The default follows from the release's name and namespace.
clusterId: ""

storage:
  size: 10Gi
  className: ""

racks:
  # Spreads the pods over zones, and the replicas of each partition too.
  enabled: false
  label: topology.kubernetes.io/zone
  # Kubernetes 1.35 copies the zone's label from the machine to the pod. Set this if something else
  # does, on an older version or for another label.
  podsHaveLabel: false
  # These two count for a new cluster. After that, use moldau config set broker all.
  minInSync: 1  # moldau.min.insync.racks: the zones that a commit needs.
  leaders: []   # moldau.leader.racks: the zones that should lead, best first.

# The cluster fills new brokers, rebuilds the replicas of dead ones and relieves disks.
# The other keys moldau.balance.* go into settings.
balancing:
  enabled: false

tls:
  # A Secret with tls.crt, tls.key and ca.crt. The certificate needs the names *.RELEASE-nodes.NAMESPACE.svc,
  # RELEASE.NAMESPACE.svc and that of oneAddress.
  secretName: ""
  # An entry of that Secret with both key and certificate, such as cert-manager's tls-combined.pem.
  # Nodes reload it when it is renewed. Without one they need a restart for that.
  combinedEntry: ""
  # none, requested or required. Nodes show their own certificate to each other.
  clientAuth: none

users:
  # A Secret with users and passwords, two lists with commas, and node-password.
  # They become the SCRAM-SHA-512 users of a new cluster. After that, use moldau user.
  secretName: ""
  acls: true
  superUsers: [admin]

# One further Service through which clients reach every partition.
oneAddress:
  host: ""  # The name under which clients know it. Empty: there is no such Service.
  port: 9094
  type: LoadBalancer
  annotations: {}

# A schema registry at RELEASE:8081. It needs both tls and users, or neither. With neither, whoever
# reaches the pods may use it, and the console too.
registry:
  enabled: false

# Alerting rules as a PrometheusRule, which needs the Prometheus operator.
prometheusRule:
  enabled: false
  labels: {}  # Those by which your Prometheus selects its rules.

# Has the Prometheus operator scrape the pods, with their authority and the token below.
podMonitor:
  enabled: false
  labels: {}  # Those by which your Prometheus selects its PodMonitors.

# With ACLs, /metrics names topics and groups only to a login. The chart makes a token for that, in
# the Secret RELEASE-metrics. With helm template or Argo CD, which would make a new one each time,
# name a Secret of your own, with at least 16 characters in the entry token.
metricsToken:
  secretName: ""

# Any further keys, such as log.retention.hours: 24. They win over those of the chart.
settings: {}

# Secrets and files, such as the key of a bucket and a private authority, in Kubernetes' own syntax.
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []

serviceAccount:
  create: true
  name: ""         # The default is the release's name. An upgrade leaves pods with the account "default".
  annotations: {}  # Such as eks.amazonaws.com/role-arn

# The pods' user and the group of their volumes: a number, or platform to name none.
# auto is 10001, but platform on OpenShift, where an upgrade keeps what existing pods have.
userId: auto
# RuntimeDefault, which the level "restricted" demands; Unconfined; or platform to name none.
seccompProfile: RuntimeDefault

resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}
nodeSelector: {}
tolerations: []
podAnnotations: {}
