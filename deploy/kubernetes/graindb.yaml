# Three nodes, for Kubernetes 1.30 or later. They create no database: init.yaml does that, once. How to use both: docs/operations/deploy.md.

# Gives each pod its name. Pods become ready only when a majority has found each other, so the names must resolve before that.
apiVersion: v1
kind: Service
metadata:
  name: graindb-nodes
  labels: { app.kubernetes.io/name: graindb }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: graindb, app.kubernetes.io/component: node }
  ports:
    - { name: silo, port: 11111 }
    - { name: cluster, port: 11112 }
---
# For .NET clients with ResolveEndpoints=true. Its name has the address of each pod that is ready.
apiVersion: v1
kind: Service
metadata:
  name: graindb-ready
  labels: { app.kubernetes.io/name: graindb }
spec:
  clusterIP: None
  selector: { app.kubernetes.io/name: graindb, app.kubernetes.io/component: node }
  ports:
    - { name: https, port: 8080, targetPort: https }
---
# For other clients. It has one address, and passes each connection to a pod that is ready.
apiVersion: v1
kind: Service
metadata:
  name: graindb
  labels: { app.kubernetes.io/name: graindb }
spec:
  selector: { app.kubernetes.io/name: graindb, app.kubernetes.io/component: node }
  ports:
    - { name: https, port: 8080, targetPort: https }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: graindb
  labels: { app.kubernetes.io/name: graindb }
spec:
  maxUnavailable: 1 # a pod with a full disk or full memory is ready, and counts as available. Set 0 while there is one
  selector:
    matchLabels: { app.kubernetes.io/name: graindb, app.kubernetes.io/component: node }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: graindb
  labels: { app.kubernetes.io/name: graindb }
spec:
  replicas: 3
  serviceName: graindb-nodes
  podManagementPolicy: Parallel # after an outage no pod becomes ready alone
  updateStrategy: # a rolling update of parallel pods would stop one while another is down. Run restart.sh instead
    type: OnDelete
    rollingUpdate: null # removes the default from a StatefulSet that an earlier version of this file made
  selector:
    matchLabels: { app.kubernetes.io/name: graindb, app.kubernetes.io/component: node }
  template:
    metadata:
      labels: { app.kubernetes.io/name: graindb, app.kubernetes.io/component: node }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      shareProcessNamespace: true # so the node is not process 1, for which Linux drops the SIGABRT that ends a crashed .NET process
      terminationGracePeriodSeconds: 25 # the pause below, and at most 15 s in which the node hands over its ranges
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        runAsGroup: 1654
        fsGroup: 1654
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity: # two nodes on one machine would take a majority with them. Delete this to try it on one machine
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: graindb, app.kubernetes.io/component: node }
      topologySpreadConstraints: # two nodes in one zone would take a majority with them
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway # also works without zones. With three zones, make it DoNotSchedule before the pods get their disks
          labelSelector:
            matchLabels: { app.kubernetes.io/name: graindb, app.kubernetes.io/component: node }
      containers:
        - name: graindb
          image: registry.example/graindb:0.8.0
          args:
            - --node=$(POD)
            - --advertise=$(POD).graindb-nodes.$(NAMESPACE).svc.$(DOMAIN)
            - --join=graindb-0.graindb-nodes,graindb-1.graindb-nodes,graindb-2.graindb-nodes
            - --token-file=/etc/graindb/join.token
            - --http=https://0.0.0.0:8080
            # The names of both services for clients. Each node also puts them into its certificate.
            - "--allowed-hosts=graindb,graindb.$(NAMESPACE),graindb.$(NAMESPACE).svc,graindb.$(NAMESPACE).svc.$(DOMAIN),\
              graindb-ready,graindb-ready.$(NAMESPACE),graindb-ready.$(NAMESPACE).svc,graindb-ready.$(NAMESPACE).svc.$(DOMAIN)"
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: DOMAIN, value: cluster.local }
            # .NET ignores a request for processors, and would size its threads by the whole machine. Kubernetes rounds the request up.
            - { name: DOTNET_PROCESSOR_COUNT, valueFrom: { resourceFieldRef: { resource: requests.cpu } } }
          envFrom: # the bucket and schedule of backups.yaml, and the keys of the bucket
            - configMapRef: { name: graindb-backups, optional: true }
            - secretRef: { name: graindb-backups, optional: true }
          ports:
            - { name: https, containerPort: 8080 }
            - { name: silo, containerPort: 11111 }
            - { name: cluster, containerPort: 11112 }
          startupProbe: # a node opens its HTTP port only after it has joined
            httpGet: { scheme: HTTPS, port: https, path: /health/live }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: { scheme: HTTPS, port: https, path: /health/live }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Equal disks and equal memories fill together, and must still serve reads; exclude=disk leaves both out. The
          # disruption budget counts ready pods, so a new pod is ready only when it has caught up.
          readinessProbe:
            httpGet: { scheme: HTTPS, port: https, path: "/health/ready?exclude=disk&include=replicas" }
            periodSeconds: 2
            timeoutSeconds: 2
          lifecycle:
            preStop: { sleep: { seconds: 5 } } # until every machine has taken the pod out of the service
          resources:
            requests: { cpu: "1", memory: 2Gi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/graindb }
            - { name: token, mountPath: /etc/graindb, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: token, secret: { secretName: graindb-join, optional: true, defaultMode: 288 } } # mode 0440; only a pod with an empty disk reads it
        - { name: tmp, emptyDir: {} }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 20Gi } }
