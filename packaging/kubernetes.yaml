# Three combined nodes, for Kubernetes 1.28 or newer:  kubectl apply -f packaging/kubernetes.yaml
# Clients in the cluster use moldau:9092. Push the image to your registry and name it below.
# docs/operating/containers.md#kubernetes says how this file is tested.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: moldau
automountServiceAccountToken: false
---
apiVersion: v1
kind: Service
metadata:
  name: moldau-nodes
spec:
  clusterIP: None
  # The voters have to find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector: {app: moldau}
  ports:
    - {name: kafka, port: 9092}
    - {name: controller, port: 9093}
---
apiVersion: v1
kind: Service
metadata:
  name: moldau
spec:
  selector: {app: moldau}
  ports:
    - {name: kafka, port: 9092}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: moldau
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: moldau}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: moldau
spec:
  serviceName: moldau-nodes
  # The voters below are fixed: do not scale this set.
  replicas: 3
  # No node becomes ready without a majority of the voters.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: moldau}
  template:
    metadata:
      labels: {app: moldau}
    spec:
      serviceAccountName: moldau
      enableServiceLinks: false
      terminationGracePeriodSeconds: 120
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
        # Change these two only together. On OpenShift, delete both.
        runAsUser: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: moldau}
      containers:
        - name: moldau
          image: moldau:0.22.0
          # Further variables, such as the key of a bucket.
          envFrom:
            - secretRef: {name: moldau-variables, optional: true}
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - name: KAFKA_NODE_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            - name: DOMAIN
              value: moldau-nodes.$(NAMESPACE).svc
            # Make one for each cluster: moldau storage random-uuid
            - name: CLUSTER_ID
              value: MkU3OEVBNTcwNTJENDM2Qg
            - name: KAFKA_CONTROLLER_QUORUM_VOTERS
              value: 0@moldau-0.$(DOMAIN):9093,1@moldau-1.$(DOMAIN):9093,2@moldau-2.$(DOMAIN):9093
            - name: KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS
              value: moldau-0.$(DOMAIN):9093,moldau-1.$(DOMAIN):9093,moldau-2.$(DOMAIN):9093
            - name: KAFKA_LISTENERS
              value: PLAINTEXT://:9092,CONTROLLER://:9093
            - name: KAFKA_ADVERTISED_LISTENERS
              value: PLAINTEXT://moldau-$(KAFKA_NODE_ID).$(DOMAIN):9092,CONTROLLER://moldau-$(KAFKA_NODE_ID).$(DOMAIN):9093
            # A pod can take minutes to be scheduled. With the number, no topic is created without it.
            - {name: KAFKA_DEFAULT_REPLICATION_FACTOR, value: "3"}
          ports:
            - {name: kafka, containerPort: 9092}
            - {name: controller, containerPort: 9093}
            - {name: http, containerPort: 9644}
          # A rollout goes on to the next pod when this one's replicas are in sync again.
          readinessProbe:
            httpGet: {path: /readyz/in-sync, port: http}
            periodSeconds: 2
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: data, mountPath: /var/lib/moldau}
            - {name: files, mountPath: /etc/moldau/files, readOnly: true}
      volumes:
        # Further files, such as a private authority's certificate.
        - name: files
          secret: {secretName: moldau-files, optional: true}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
