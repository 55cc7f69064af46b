# Creates the database, on the disk that becomes the first pod's. Run it once, before graindb.yaml, and keep it out of whatever applies manifests by itself.
# Never `kubectl delete -f` this file: that would delete the disk.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-graindb-0 # the StatefulSet takes the claim of this name. Keep it like the template there
  labels: { app.kubernetes.io/name: graindb, app.kubernetes.io/component: node }
spec:
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 20Gi } }
---
apiVersion: batch/v1
kind: Job
metadata:
  name: graindb-init
  labels: { app.kubernetes.io/name: graindb }
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: { app.kubernetes.io/name: graindb, app.kubernetes.io/component: init }
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: true # they tell of the service graindb
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        runAsGroup: 1654
        fsGroup: 1654
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: init
          image: registry.example/graindb:0.8.0
          command: [sh, -ec]
          args:
            # An empty disk does not show that the database is new: the first pod may have lost its own.
            - |
              if [ -n "$GRAINDB_SERVICE_HOST" ] || [ -e /etc/graindb/join.token ]; then
                echo "This namespace has the service graindb or the secret graindb-join, so it may have a database. A pod that lost its disk needs only a join token." >&2
                exit 1
              fi
              exec graindb init --nodes 3
          resources:
            requests: { cpu: 100m, memory: 256Mi }
            limits: { memory: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/graindb }
            - { name: token, mountPath: /etc/graindb, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: data, persistentVolumeClaim: { claimName: data-graindb-0 } }
        - { name: token, secret: { secretName: graindb-join, optional: true, defaultMode: 288 } }
        - { name: tmp, emptyDir: {} }
